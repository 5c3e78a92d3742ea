/**
 * Detects whether a silent client is still alive. Time is counted in one-second ticks, so a pause of this process does
 * not count against the client.
 */
export class Keepalive {
  readonly #maxSilentTicks: number;
  readonly #maxAckTicks: number;
  #silentTicks = 0;
  #hasPinged = false;

  /** Requests a ping after `timeMs` of silence, and declares the client dead `timeoutMs` later. */
  constructor(timeMs: number, timeoutMs: number) {
    this.#maxSilentTicks = Math.max(1, Math.ceil(timeMs / 1000));
    this.#maxAckTicks = Math.max(1, Math.ceil(timeoutMs / 1000));
  }

  /** Records that input has arrived from the client. */
  onInput(): void {
    this.#silentTicks = 0;
    this.#hasPinged = false;
  }

  /** Whether the next tick will return "ok" without waiting for an ACK. */
  get isQuiet(): boolean {
    return !this.#hasPinged && this.#silentTicks + 1 < this.#maxSilentTicks;
  }

  /** Advances by one second. The result indicates whether the caller must send a ping or the client has timed out. */
  tick(): "ok" | "ping" | "timed-out" {
    this.#silentTicks++;
    if (this.#hasPinged) return this.#silentTicks > this.#maxAckTicks ? "timed-out" : "ok";
    if (this.#silentTicks < this.#maxSilentTicks) return "ok";
    this.#hasPinged = true;
    this.#silentTicks = 0;
    return "ping";
  }
}
