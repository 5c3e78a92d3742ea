/**
 * Each second, the first 100 lines with the same message are written, and then every hundredth. These are etcd's
 * settings for zap.
 */
const INITIAL = 100;
const THEREAFTER = 100;

/**
 * Decides whether a log line is written. A client must not be able to trigger so many lines that they displace the
 * others.
 */
export class LogSampler {
  readonly #counts = new Map<string, number>();
  #second = 0;

  shouldWrite(message: string, nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) this.#counts.clear();
    this.#second = second;
    const count = (this.#counts.get(message) ?? 0) + 1;
    this.#counts.set(message, count);
    return count <= INITIAL || count % THEREAFTER === 0;
  }
}
