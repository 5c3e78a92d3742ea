import type { Revision } from "../../../server/base/ids.ts";
import { Violation, type History } from "./history.ts";

/** A proposal may be on its way to the leader when its caller is told that it failed: in a slow network, or in its sockets. */
const MAX_IN_FLIGHT_MS = 2500;

/**
 * What failed may have happened, but it does not begin later: a write that was called well after that, and acknowledged,
 * comes after it. Were the order of the two another, the older one was proposed when its caller had long been told.
 */
export class FailedWriteChecker {
  /** When the writer of a value was told that it failed. */
  readonly #failedMs = new Map<string, number>();
  /** When the call was made that was acknowledged at a revision. */
  readonly #calledMs = new Map<Revision, number>();

  recordFailure(value: string, nowMs: number): void {
    this.#failedMs.set(value, nowMs);
  }

  recordSuccess(revision: Revision, calledMs: number): void {
    this.#calledMs.set(revision, calledMs);
  }

  check(history: History): void {
    let latestCallMs = 0;
    for (let revision = 1; revision <= history.lastRevision; revision++) {
      for (const { key, value = "" } of history.changes(revision) ?? []) {
        const failedMs = this.#failedMs.get(value) ?? Infinity;
        if (failedMs + MAX_IN_FLIGHT_MS >= latestCallMs) continue;
        throw new Violation(
          `${key}=${value.slice(0, 12)} had failed at ${failedMs.toFixed(0)} ms and was begun later: it came after a write of ${latestCallMs.toFixed(0)} ms`,
        );
      }
      latestCallMs = Math.max(latestCallMs, this.#calledMs.get(revision) ?? 0);
    }
  }
}
