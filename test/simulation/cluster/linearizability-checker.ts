import type { Revision } from "../../../server/base/ids.ts";
import { formatChanges, Violation, type Change, type History, type KeyState } from "./history.ts";

/** A call that was answered. Its revision is the store's right after it. */
export interface CompletedCall {
  readonly caller: string;
  readonly calledAt: number;
  readonly revision: Revision;
  /** What it says that it has changed; nothing, if it only read. */
  readonly changes: readonly Change[];
  /** What it says that was there at its revision, before its own changes. */
  readonly saw: readonly { readonly key: string; readonly value: string | undefined }[];
  /** What it says that was not there. */
  readonly sawNot: readonly { readonly key: string; readonly value: string }[];
}

/**
 * The revisions are an order of all writes; so calls are linearizable if each one fits into that order where it says it
 * does, and if no call comes before one that had been answered when it was made.
 */
export class LinearizabilityChecker {
  readonly #history: History;
  readonly #completedCalls: CompletedCall[] = [];
  /** The highest revision that anybody had been told at a moment; moments ascend. */
  readonly #highestRevisions: { readonly moment: number; readonly revision: Revision }[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  get count(): number {
    return this.#completedCalls.length;
  }

  /** To be called in the moment of the answer. */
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
    this.#highestRevisions.push({ moment: this.#history.nextTimestamp(), revision: highest });
  }

  /** At the end: is what was acknowledged what happened, and what was read what was there? */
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
      if (claimed !== actual) throw new Violation(`${call.caller}: acknowledged ${claimed}, but there is ${actual}`);
    }
    if (!isExact) return;
    for (const { key, value } of call.saw) {
      const actualValue = state.get(key)?.value;
      if (actualValue !== value) {
        throw new Violation(
          `${call.caller}: saw ${key}=${String(value)} at ${String(call.revision)}, there was ${String(actualValue)}`,
        );
      }
    }
    for (const { key, value } of call.sawNot) {
      if (state.get(key)?.value === value)
        throw new Violation(`${call.caller}: did not see ${key}=${value} at ${String(call.revision)}`);
    }
  }

  #highestRevisionBefore(moment: number): Revision {
    let low = 0;
    let high = this.#highestRevisions.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#highestRevisions[middle]?.moment ?? 0) < moment) low = middle + 1;
      else high = middle;
    }
    return this.#highestRevisions[low - 1]?.revision ?? 0;
  }
}
