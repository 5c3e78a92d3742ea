/**
 * Finds out whether a silent client is still there. Time is counted in ticks of a second in which this process has run: what
 * it has slept through is not held against anybody.
 */
export class Keepalive {
  readonly #maxSilentTicks: number;
  readonly #maxAckTicks: number;
  #silentTicks = 0;
  #hasPinged = false;

  /** Asks after `timeMs` of silence and gives up `timeoutMs` later. */
  constructor(timeMs: number, timeoutMs: number) {
    this.#maxSilentTicks = Math.max(1, Math.ceil(timeMs / 1000));
    this.#maxAckTicks = Math.max(1, Math.ceil(timeoutMs / 1000));
  }

  /** Something has come from the client. */
  onInput(): void {
    this.#silentTicks = 0;
    this.#hasPinged = false;
  }

  /** A second has passed. */
  tick(): "ok" | "ping" | "timed-out" {
    this.#silentTicks++;
    if (this.#hasPinged) return this.#silentTicks > this.#maxAckTicks ? "timed-out" : "ok";
    if (this.#silentTicks < this.#maxSilentTicks) return "ok";
    this.#hasPinged = true;
    this.#silentTicks = 0;
    return "ping";
  }
}
