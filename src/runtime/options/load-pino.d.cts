/** Loads pino, which programs that log no line never need. */
export function loadPino(): typeof import("pino");
