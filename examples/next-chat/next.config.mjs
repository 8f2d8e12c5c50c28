export default {
  // Raftwork loads a native library and worker threads, which a bundle cannot contain.
  serverExternalPackages: ["raftwork"],
  // Stored errors are matched by the names of their classes, which must be the same in every build.
  experimental: { serverMinification: false },
  turbopack: { root: import.meta.dirname },
  agentRules: false,
};
