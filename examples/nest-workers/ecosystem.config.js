const shared = {
  script: "dist/main.js",
  env: { NODE_ENV: "production" },
  // In cluster mode, a reload waits up to `listen_timeout` for the new process, and then stops the old one.
  exec_mode: "cluster",
  instances: 2,
  wait_ready: true,
  listen_timeout: 60_000,
  // Must be above `requestDrainMs` plus `drain`. By default, PM2 kills after 1.6 s.
  kill_timeout: 35_000,
  // By default, PM2 also sends its signal to the programs that steps have started.
  treekill: false,
};

module.exports = {
  apps: [
    { ...shared, name: "orders-worker", args: "worker" },
    { ...shared, name: "orders-api", args: "api" },
  ],
};
