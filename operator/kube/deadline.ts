import type { Clock, Timer } from "./clock.ts";

/** Aborts a call when it times out or when its caller cancels it, and records which of the two happened. */
export class Deadline {
  readonly #controller = new AbortController();
  readonly #clock: Clock;
  #timeoutMs: number;
  readonly #callerSignal: AbortSignal | undefined;
  #timer: Timer | undefined;
  #reason: "none" | "timeout" | "cancelled" = "none";

  constructor(clock: Clock, timeoutMs: number, callerSignal: AbortSignal | undefined) {
    this.#clock = clock;
    this.#callerSignal = callerSignal;
    if (callerSignal?.aborted) this.#cancel();
    else callerSignal?.addEventListener("abort", this.#cancel);
    this.#timeoutMs = timeoutMs;
    this.extend(timeoutMs);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Why the call was aborted, if it was. */
  get reason(): "none" | "timeout" | "cancelled" {
    return this.#reason;
  }

  /** The current timeout. */
  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Restarts the timer with this timeout, for example after data has arrived. */
  extend(timeoutMs: number): void {
    this.#timeoutMs = timeoutMs;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(timeoutMs, () => this.#abort("timeout"));
  }

  /** Stops the deadline when the call has finished, so that it aborts nothing. */
  end(): void {
    this.#timer?.cancel();
    this.#callerSignal?.removeEventListener("abort", this.#cancel);
  }

  #abort(reason: "timeout" | "cancelled"): void {
    if (this.#reason !== "none") return;
    this.#reason = reason;
    this.#controller.abort();
  }

  readonly #cancel = (): void => this.#abort("cancelled");
}
