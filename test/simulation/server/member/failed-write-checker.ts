import type { Revision } from "#/server/lib/base/ids.ts";
import { Violation, type History } from "./history.ts";

/**
 * How long a proposal may still be in flight to the leader after its caller has seen it fail. It can be delayed in a
 * slow network or in socket buffers.
 */
const MAX_IN_FLIGHT_MS = 2500;
/**
 * A proposal also waits in the socket of a paused leader, as long as another proposal on that connection is awaited.
 * After a request timeout, none is.
 */
const MAX_PAUSED_MS = 7000;

/**
 * Checks that a write is not proposed after it has failed.
 *
 * A failed write may still take effect. However, it must be ordered before any acknowledged write that was issued well
 * after the failure. The opposite order means that the failed write was proposed long after its caller received the
 * error.
 *
 * A write that was refused as never submitted must not take effect at all, because its client repeats it.
 */
export class FailedWriteChecker {
  /** The time at which each failed write returned to its caller, by the value written. */
  readonly #failureTimeByValue = new Map<string, number>();
  /** The time at which each acknowledged write was issued, by its revision. */
  readonly #callTimeByRevision = new Map<Revision, number>();

  readonly #refusedValues = new Set<string>();

  readonly #pauses: { readonly fromMs: number; readonly toMs: number }[] = [];

  recordPause(fromMs: number, toMs: number): void {
    this.#pauses.push({ fromMs, toMs });
  }

  recordRefusal(value: string): void {
    this.#refusedValues.add(value);
  }

  recordFailure(value: string, nowMs: number): void {
    this.#failureTimeByValue.set(value, nowMs);
  }

  recordSuccess(revision: Revision, calledMs: number): void {
    this.#callTimeByRevision.set(revision, calledMs);
  }

  check(history: History): void {
    let latestCallMs = 0;
    for (let revision = 1; revision <= history.lastRevision; revision++) {
      for (const { key, value = "" } of history.changes(revision) ?? []) {
        if (this.#refusedValues.has(value))
          throw new Violation(`${key}=${value.slice(0, 12)} was applied, although its client was told to repeat it`);
        const failedMs = this.#failureTimeByValue.get(value) ?? Infinity;
        if (failedMs + MAX_IN_FLIGHT_MS >= latestCallMs) continue;
        if (failedMs + MAX_IN_FLIGHT_MS + this.#pausedMs(failedMs, latestCallMs) >= latestCallMs) continue;
        throw new Violation(
          `${key}=${value.slice(0, 12)} had failed at ${failedMs.toFixed(0)} ms and was begun later: it came after a write of ${latestCallMs.toFixed(0)} ms`,
        );
      }
      latestCallMs = Math.max(latestCallMs, this.#callTimeByRevision.get(revision) ?? 0);
    }
  }

  #pausedMs(startMs: number, endMs: number): number {
    const overlaps = this.#pauses.map(({ fromMs, toMs }) => Math.min(toMs, endMs) - Math.max(fromMs, startMs));
    return Math.min(
      MAX_PAUSED_MS,
      overlaps.reduce((sum, overlapMs) => sum + Math.max(0, overlapMs), 0),
    );
  }
}
