/** Of the lines with one message in a second, the first so many are written, and then every hundredth: etcd's setting for zap. */
const INITIAL = 100;
const THEREAFTER = 100;

/** Says whether a line is written. The log is synchronous, so a client that causes lines must not outrun whoever reads them. */
export class LogSampler {
  readonly #counts = new Map<string, number>();
  #second = 0;

  admits(message: string, nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) this.#counts.clear();
    this.#second = second;
    const count = (this.#counts.get(message) ?? 0) + 1;
    this.#counts.set(message, count);
    return count <= INITIAL || count % THEREAFTER === 0;
  }
}
