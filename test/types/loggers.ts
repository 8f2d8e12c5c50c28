/** Goal: the usual forms of a logger compile. */
import type { RuntimeOptions } from "raftwork";

const write = (): void => {};

export const options: RuntimeOptions[] = [
  { logger: console },
  {
    logger: {
      debug: write,
      info: write,
      warn: write,
      error: write,
      child() {
        return this;
      },
    },
  },
];
