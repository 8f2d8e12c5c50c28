// CommonJS, because only require() loads synchronously on first use and is followed by bundlers.
exports.loadSuperjson = () => require("superjson");
