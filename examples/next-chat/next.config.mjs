export default {
  // Raftwork loads a native library and worker threads, which a bundle cannot contain.
  serverExternalPackages: ["raftwork"],
  experimental: {
    // Stored errors are matched by the names of their classes, which must be the same in every build.
    serverMinification: false,
    agentUpgrade: false,
  },
  agentRules: false, // with `agentUpgrade`: `next dev` writes no AGENTS.md
  turbopack: { root: import.meta.dirname }, // not the clone around this folder
};
