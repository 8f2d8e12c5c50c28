/** Notices a value that is stored whole again and again, each time larger. The history then grows with the square of its size. */

const WRITES_MIN = 4;
/** A value whose size only varies grows in half of its writes. */
const GROWING_RATIO = 0.75;

/** Watches one value. */
export class GrowthWatch {
  #bytesLeft: number;
  #lastBytes = 0;
  #writes = 0;
  #growing = 0;

  /** `bytesMax` is how much may be written before the report; 0 for any amount. */
  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax || Infinity;
  }

  /** Counts a write. Returns true once, when enough has been written and the value keeps growing. */
  isTooCostly(bytes: number): boolean {
    this.#writes += 1;
    if (bytes > this.#lastBytes) this.#growing += 1;
    this.#lastBytes = bytes;
    this.#bytesLeft -= bytes;
    const isGrowing = this.#writes >= WRITES_MIN && this.#growing > this.#writes * GROWING_RATIO;
    if (this.#bytesLeft > 0 || !isGrowing) return false;
    this.#bytesLeft = Infinity;
    return true;
  }
}
