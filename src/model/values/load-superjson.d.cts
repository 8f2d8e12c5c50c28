/** Loads superjson, which programs with only plain JSON values never need. */
export function loadSuperjson(): typeof import("superjson");
