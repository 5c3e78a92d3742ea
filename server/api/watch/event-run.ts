import type { Revision } from "../../base/ids.ts";
import { MAX_EVENTS_AT_ONCE } from "../../mvcc/watch-hub.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import { totalEventBytes } from "./watch-bytes.ts";
import { MAX_MERGED_BYTES } from "./watch-sender.ts";

/** Revisions that go into one response when a watcher has much to catch up with (etcd's watchBatchMaxRevs). */
export const MAX_MERGED_REVISIONS = 1000;
/** What a run takes besides its events. */
const RUN_BYTES = 96;

/**
 * The events of one watch response, accumulated revision by revision. A run is an immutable linked list: a longer run
 * points to the one that it extends. Watchers of the same keys can therefore share a run, and its events are collected
 * and encoded once.
 */
export class EventRun {
  /** The revision in the response's header. */
  readonly revision: Revision;
  readonly eventCount: number;
  /** What it takes while it waits, as an estimate. */
  readonly bytes: number;
  readonly #revisionCount: number;
  readonly #previous: EventRun | undefined;
  readonly #lastEvents: readonly Event[];

  constructor(previous: EventRun | undefined, events: readonly Event[], revision: Revision) {
    this.revision = revision;
    this.eventCount = (previous?.eventCount ?? 0) + events.length;
    this.bytes = (previous?.bytes ?? 0) + RUN_BYTES + totalEventBytes(events);
    this.#revisionCount = previous ? previous.#revisionCount + 1 : 1;
    this.#previous = previous;
    this.#lastEvents = events;
  }

  /** Whether this is more than a response should have: nothing can be added then. */
  get isLarge(): boolean {
    return (
      this.#revisionCount > MAX_MERGED_REVISIONS ||
      this.bytes > MAX_MERGED_BYTES ||
      this.eventCount > MAX_EVENTS_AT_ONCE
    );
  }

  /** All of them, oldest first. The list is not kept: a longer run would hold it, and its encoding, without counting either. */
  events(): readonly Event[] {
    if (!this.#previous) return this.#lastEvents;
    const parts = [this.#lastEvents];
    for (let run: EventRun | undefined = this.#previous; run; run = run.#previous) parts.push(run.#lastEvents);
    return parts.toReversed().flat();
  }

  /** Whether this was made of these. */
  isMadeOf(previous: EventRun | undefined, events: readonly Event[]): boolean {
    return this.#lastEvents === events && this.#previous === previous;
  }
}
