import type { Revision } from "#/server/lib/base/ids.ts";
import { formatChanges, Violation, type Change, type History, type KeyState } from "./history.ts";

/** A call that received a response. Its revision is the store's revision right after the call. */
export interface CompletedCall {
  readonly caller: string;
  /** The logical timestamp at which the call was issued. */
  readonly calledAt: number;
  readonly revision: Revision;
  /** The changes that the response reported. Empty if the call only read. */
  readonly changes: readonly Change[];
  /** The values that the call observed at its revision, before its own changes. */
  readonly saw: readonly { readonly key: string; readonly value: string | undefined }[];
  /** The values that the call found a key not to have, for example because a comparison failed. */
  readonly sawNot: readonly { readonly key: string; readonly value: string }[];
}

/**
 * Checks that calls are linearizable. Revisions give a total order of all writes, so two conditions suffice. First,
 * each call must be consistent with the history at the revision that it reports. Second, if one call completed before
 * another was issued, the later call must not be ordered before the earlier one.
 */
export class LinearizabilityChecker {
  readonly #history: History;
  readonly #completedCalls: CompletedCall[] = [];
  /** The highest revision returned to any client up to each logical timestamp, in ascending order of time. */
  readonly #highestRevisions: { readonly timestamp: number; readonly revision: Revision }[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  get count(): number {
    return this.#completedCalls.length;
  }

  /** Records a completed call. Must be called at the moment when the response arrives. */
  recordResponse(call: CompletedCall): void {
    const highestSeen = this.#highestRevisionBefore(call.calledAt);
    const minRevision = call.changes.length > 0 ? highestSeen + 1 : highestSeen;
    if (call.revision < minRevision) {
      throw new Violation(
        `${call.caller}: not linearizable: revision ${String(call.revision)}, but ${String(highestSeen)} had been seen when it was called`,
      );
    }
    this.#completedCalls.push(call);
    const highest = Math.max(this.#highestRevisions.at(-1)?.revision ?? 0, call.revision);
    this.#highestRevisions.push({ timestamp: this.#history.nextTimestamp(), revision: highest });
  }

  /** Checks, at the end of a run, that every acknowledged write and every read matches the history. */
  check(): void {
    const byRevision = Map.groupBy(this.#completedCalls, ({ revision }) => revision);
    for (const revision of byRevision.keys()) {
      if (revision > this.#history.lastRevision) {
        throw new Violation(
          `revision ${String(revision)} was acknowledged and is lost; the last is ${String(this.#history.lastRevision)}`,
        );
      }
    }
    let previousState = new Map<string, KeyState>();
    this.#history.replay((revision, state, isExact) => {
      for (const call of byRevision.get(revision) ?? [])
        this.#checkCall(call, call.changes.length > 0 ? previousState : state, isExact);
      previousState = new Map(state);
    });
  }

  #checkCall(call: CompletedCall, state: ReadonlyMap<string, KeyState>, isExact: boolean): void {
    const actualChanges = this.#history.changes(call.revision);
    if (call.changes.length > 0 && actualChanges) {
      const claimed = formatChanges(call.revision, call.changes);
      const actual = formatChanges(call.revision, actualChanges);
      if (claimed !== actual)
        throw new Violation(`${call.caller}: acknowledged ${claimed}, but the history has ${actual}`);
    }
    if (!isExact) return;
    for (const { key, value } of call.saw) {
      const actualValue = state.get(key)?.value;
      if (actualValue !== value) {
        throw new Violation(
          `${call.caller}: saw ${key}=${String(value)} at ${String(call.revision)}, but the value was ${String(actualValue)}`,
        );
      }
    }
    for (const { key, value } of call.sawNot) {
      if (state.get(key)?.value === value)
        throw new Violation(`${call.caller}: did not see ${key}=${value} at ${String(call.revision)}`);
    }
  }

  #highestRevisionBefore(timestamp: number): Revision {
    let low = 0;
    let high = this.#highestRevisions.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#highestRevisions[middle]?.timestamp ?? 0) < timestamp) low = middle + 1;
      else high = middle;
    }
    return this.#highestRevisions[low - 1]?.revision ?? 0;
  }
}
