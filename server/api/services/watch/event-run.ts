import type { Revision } from "../../../lib/base/ids.ts";
import { MAX_EVENTS_AT_ONCE } from "../../../state/mvcc/watch-hub.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { totalEventBytes } from "./watch-bytes.ts";
import { MAX_MERGED_BYTES } from "./watch-sender.ts";

/** The maximum number of revisions in one response when a watcher is far behind (etcd's watchBatchMaxRevs). */
export const MAX_MERGED_REVISIONS = 1000;
/** The memory overhead of a run, in addition to its events. */
const RUN_OVERHEAD_BYTES = 96;

/**
 * A run is the list of events for one watch response, accumulated revision by revision. It is an immutable linked list:
 * adding a revision creates a new run that points to the previous run. Watchers of the same keys can therefore share a
 * run, and its events are collected and encoded once.
 */
export class EventRun {
  /** The revision in the response's header. */
  readonly revision: Revision;
  readonly eventCount: number;
  /** The estimated memory that the run uses while it is queued. */
  readonly bytes: number;
  readonly #revisionCount: number;
  readonly #previous: EventRun | undefined;
  readonly #lastEvents: readonly Event[];

  constructor(previous: EventRun | undefined, events: readonly Event[], revision: Revision) {
    this.revision = revision;
    this.eventCount = (previous?.eventCount ?? 0) + events.length;
    this.bytes = (previous?.bytes ?? 0) + RUN_OVERHEAD_BYTES + totalEventBytes(events);
    this.#revisionCount = previous ? previous.#revisionCount + 1 : 1;
    this.#previous = previous;
    this.#lastEvents = events;
  }

  /** Whether the run exceeds the limits for one response. If it does, no more events may be added. */
  get exceedsResponseLimits(): boolean {
    return (
      this.#revisionCount > MAX_MERGED_REVISIONS ||
      this.bytes > MAX_MERGED_BYTES ||
      this.eventCount > MAX_EVENTS_AT_ONCE
    );
  }

  /**
   * Returns all events, oldest first. The list is not cached, because any run that extends this one would keep the list
   * and its encoding in memory, and `bytes` includes neither.
   */
  events(): readonly Event[] {
    if (!this.#previous) return this.#lastEvents;
    const parts = [this.#lastEvents];
    for (let run: EventRun | undefined = this.#previous; run; run = run.#previous) parts.push(run.#lastEvents);
    return parts.toReversed().flat();
  }

  /** Checks whether this run was built from exactly this previous run and this list of events. */
  isBuiltFrom(previous: EventRun | undefined, events: readonly Event[]): boolean {
    return this.#lastEvents === events && this.#previous === previous;
  }
}
