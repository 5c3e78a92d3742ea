import { ChurnMap } from "../../../lib/base/churn-map.ts";
import { Fifo } from "../../../lib/base/fifo.ts";
import type { KeyVersion } from "../../../state/mvcc/key-version.ts";
import { decodeRecord } from "../../../state/mvcc/record-codec.ts";
import { RevisionMap } from "../../../state/mvcc/revision-map.ts";
import type { LoopClock } from "../../../lib/ports/clock.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { withPreviousRecord } from "../../../lib/proto/watch-codec.ts";

/** The number of holds that are released in one event-loop iteration. One revision may have a million events. */
const RELEASES_PER_ITERATION = 4096;

/** An encoded event with its previous value. `main` and `sub` are the revision of that value. */
export interface SharedEvent {
  readonly event: Event;
  readonly main: number;
  readonly sub: number;
  holders: number;
}

/**
 * The events with previous values that a member's watch streams are sending. Each exists once, whether its watchers got
 * it from the watch hub or from different scans of the history.
 *
 * An event stays here only while a stream holds it, and that stream counts the event against the memory budget. The
 * previous value is not cached on the queued event, because a slow stream would then keep it alive without counting it.
 */
export class SharedEvents {
  readonly #clock: LoopClock;
  readonly #byPreviousRevision = new RevisionMap(new ChurnMap<number, SharedEvent>());
  readonly #released = new Fifo<SharedEvent[]>();

  constructor(clock: LoopClock) {
    this.#clock = clock;
  }

  /** Holds the shared form of an event. Returns undefined if there is none, and the previous record must be fetched. */
  tryHold(event: Event, previous: KeyVersion): SharedEvent | undefined {
    const shared = this.#byPreviousRevision.get(previous.main, previous.sub);
    // A nested transaction can change a key twice in one revision. Both events then have the same previous value.
    if (!shared || shared.event.kv?.version !== event.kv?.version) return undefined;
    shared.holders++;
    return shared;
  }

  /** Like `tryHold`, but creates the shared form from the previous record if there is none. */
  hold(event: Event, previous: KeyVersion, record: Uint8Array): SharedEvent {
    const existing = this.tryHold(event, previous);
    if (existing) return existing;
    const { main, sub } = previous;
    const shared = { event: withPreviousRecord(event, record, decodeRecord), main, sub, holders: 1 };
    this.#byPreviousRevision.set(main, sub, shared);
    return shared;
  }

  /**
   * Releases one hold on each event, and takes over the array. The events stay available until the end of this
   * event-loop iteration, because the other watchers of a new event send it in the same iteration.
   */
  release(holds: SharedEvent[]): void {
    if (holds.length === 0) return;
    if (this.#released.length === 0) this.#clock.nextIteration(this.#dropReleased);
    this.#released.push(holds);
  }

  readonly #dropReleased = (): void => {
    let count = 0;
    for (let holds = this.#released.peek(); holds; holds = this.#released.peek()) {
      const shared = holds.pop();
      if (!shared) this.#released.take();
      else if (--shared.holders === 0) this.#byPreviousRevision.delete(shared.main, shared.sub);
      if (++count === RELEASES_PER_ITERATION) break;
    }
    if (this.#released.length > 0) this.#clock.nextIteration(this.#dropReleased);
  };
}
