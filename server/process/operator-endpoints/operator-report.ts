import type { Clock } from "../../lib/ports/clock.ts";

/** The field `operatorReport` of a pod's identity. */
export interface OperatorReport {
  readonly text: string;
  readonly ageMs: number;
}

/**
 * Keeps the last report of the pod's operator in memory, without interpreting it. The operator of the other site reads
 * it here, because it has no access to this Kubernetes.
 */
export class LastOperatorReport {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #last: { readonly text: string; readonly atMs: number } | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  get current(): OperatorReport | undefined {
    return this.#last && { text: this.#last.text, ageMs: Math.round(this.#clock.monotonicMs() - this.#last.atMs) };
  }

  replace(text: string): void {
    this.#last = { text, atMs: this.#clock.monotonicMs() };
  }
}
