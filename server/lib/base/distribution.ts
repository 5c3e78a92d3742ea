/** Returns upper bounds for histogram buckets, each twice the previous one. */
export function doublingBounds(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => first * 2 ** index);
}

/**
 * A histogram: the count of values in each bucket, and the sum of all values. It holds plain numbers, so that an
 * observation is cheap. Metric names and labels are added only when the metrics are scraped.
 */
export class Distribution {
  readonly bounds: readonly number[];
  /** One count per bucket, then the count of values above the last bound, and then the sum. */
  readonly #numbers: Float64Array;

  /** Bounds are inclusive and ascending. Values above the last bound are counted too. */
  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.#numbers = new Float64Array(bounds.length + 2);
  }

  observe(value: number): void {
    const { bounds } = this;
    let index = 0;
    while (index < bounds.length && value > (bounds[index] as number)) index++;
    (this.#numbers[index] as number)++;
    (this.#numbers[bounds.length + 1] as number) += value;
  }

  get sum(): number {
    return this.#numbers[this.bounds.length + 1] as number;
  }

  get count(): number {
    return this.#numbers.subarray(0, -1).reduce((total, count) => total + count, 0);
  }

  /** The number of values at or below each bound. */
  get cumulative(): readonly number[] {
    let total = 0;
    return this.bounds.map((_, index) => (total += this.#numbers[index] as number));
  }
}
