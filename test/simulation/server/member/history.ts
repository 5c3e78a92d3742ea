import type { Revision } from "#/server/lib/base/ids.ts";
import { Event_EventType as EventType, type Event } from "#/server/lib/proto/gen/kv_pb.js";

/** One change of one key. */
export interface Change {
  readonly key: string;
  /** The new value, or undefined if the key was deleted. */
  readonly value: string | undefined;
}

/** A key as it was at some revision. */
export interface KeyState {
  readonly value: string;
  readonly modRevision: Revision;
}

/** An error that a checker throws when a guarantee is broken. It stops the run. */
export class Violation extends Error {
  override readonly name = "Violation";
}

const decoder = new TextDecoder();

/** Converts watch events to changes with string keys and values. */
export function eventsToChanges(events: readonly Event[]): readonly Change[] {
  return events.map((event) => ({
    key: decoder.decode(event.kv?.key),
    value: event.type === EventType.DELETE ? undefined : decoder.decode(event.kv?.value),
  }));
}

/** Formats the changes of a revision, for example `12: a=1 b deleted`. */
export function formatChanges(revision: Revision, changes: readonly Change[] | undefined): string {
  const texts = changes?.map(({ key, value }) =>
    value === undefined ? `${key} deleted` : `${key}=${value.slice(0, 12)}`,
  );
  return `${String(revision)}: ${texts?.join(" ") ?? "nothing"}`;
}

/**
 * The changes of each revision, as reported by the watchers of all keys on all members. If two members disagree about a
 * revision, or one member disagrees with itself after a crash, a write was lost or fabricated.
 */
export class History {
  readonly #revisions = new Map<Revision, readonly Change[]>();
  readonly #seenAtMs = new Map<Revision, number>();
  #lastRevision: Revision = 1;
  #logicalClock = 0;

  get lastRevision(): Revision {
    return this.#lastRevision;
  }

  /** Advances the logical clock that orders requests and responses, and returns its new value. */
  nextTimestamp(): number {
    return ++this.#logicalClock;
  }

  /** Returns the changes of a revision, or undefined if it was compacted before any watcher saw it. */
  changes(revision: Revision): readonly Change[] | undefined {
    return this.#revisions.get(revision);
  }

  seenAtMs(revision: Revision): number {
    return this.#seenAtMs.get(revision) ?? 0;
  }

  observe(revision: Revision, changes: readonly Change[], memberName: string, nowMs: number): void {
    const known = this.#revisions.get(revision);
    if (!known) {
      this.#revisions.set(revision, changes);
      this.#seenAtMs.set(revision, nowMs);
      this.#lastRevision = Math.max(this.#lastRevision, revision);
      return;
    }
    if (formatChanges(revision, known) === formatChanges(revision, changes)) return;
    throw new Violation(
      `${memberName} reports ${formatChanges(revision, changes)}; before it was ${formatChanges(revision, known)}`,
    );
  }

  /**
   * Visits the state after every revision, in order. `isExact` becomes false at the first revision that no watcher saw,
   * because the state may be incomplete from then on.
   */
  replay(visit: (revision: Revision, state: ReadonlyMap<string, KeyState>, isExact: boolean) => void): void {
    const state = new Map<string, KeyState>();
    let isExact = true;
    for (let revision = 1; revision <= this.#lastRevision; revision++) {
      const changes = this.#revisions.get(revision);
      if (!changes && revision > 1) isExact = false;
      for (const { key, value } of changes ?? []) {
        if (value === undefined) state.delete(key);
        else state.set(key, { value, modRevision: revision });
      }
      visit(revision, state, isExact);
    }
  }
}
