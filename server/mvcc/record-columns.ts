import type { Revision } from "../base/ids.ts";

/** The numbers of a record: its revision, which buffer it is in, and where. */
const [MAIN, SUB, BUFFER, OFFSET, LENGTH, WIDTH] = [0, 1, 2, 3, 4, 5];
const FIRST_RECORDS = 64;

/**
 * Records in the order of their revisions, as places in the slabs that they were written to. An array object and a map entry for each
 * would all reach the old generation, and be visited by every full collection.
 */
export class RecordColumns {
  #numbers = new Float64Array(FIRST_RECORDS * WIDTH);
  readonly #buffers: ArrayBufferLike[] = [];
  #count = 0;

  /** Whether a revision comes after all that are here. */
  isNext(main: Revision, sub: number): boolean {
    return this.#count === 0 || this.#isBefore(this.#count - 1, main, sub);
  }

  /** Only what `isNext`. */
  append(main: Revision, sub: number, { buffer, byteOffset, length }: Uint8Array): void {
    const at = this.#count++ * WIDTH;
    if (at === this.#numbers.length) this.#grow();
    if (this.#buffers.at(-1) !== buffer) this.#buffers.push(buffer);
    const numbers = this.#numbers;
    numbers[at + MAIN] = main;
    numbers[at + SUB] = sub;
    numbers[at + BUFFER] = this.#buffers.length - 1;
    numbers[at + OFFSET] = byteOffset;
    numbers[at + LENGTH] = length;
  }

  get(main: Revision, sub: number): Uint8Array | undefined {
    const position = this.#find(main, sub);
    if (position === undefined) return undefined;
    const [numbers, at] = [this.#numbers, position * WIDTH];
    const buffer = this.#buffers[numbers[at + BUFFER] as number] as ArrayBufferLike;
    return new Uint8Array(buffer, numbers[at + OFFSET], numbers[at + LENGTH]);
  }

  #find(main: Revision, sub: number): number | undefined {
    if (this.isNext(main, sub)) return undefined;
    // Most revisions have one record, and a search over thousands is mostly a wait for memory.
    const guess = main - (this.#numbers[MAIN] as number);
    if (guess < 0) return undefined;
    if (guess < this.#count && this.#isAt(guess, main, sub)) return guess;
    let low = 0;
    for (let high = this.#count - 1; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#isBefore(middle, main, sub)) low = middle + 1;
      else high = middle;
    }
    return this.#isAt(low, main, sub) ? low : undefined;
  }

  #isAt(position: number, main: Revision, sub: number): boolean {
    return this.#numbers[position * WIDTH + MAIN] === main && this.#numbers[position * WIDTH + SUB] === sub;
  }

  #isBefore(position: number, main: Revision, sub: number): boolean {
    const there = this.#numbers[position * WIDTH + MAIN] as number;
    return there < main || (there === main && (this.#numbers[position * WIDTH + SUB] as number) < sub);
  }

  #grow(): void {
    const numbers = new Float64Array(2 * this.#numbers.length);
    numbers.set(this.#numbers);
    this.#numbers = numbers;
  }
}
