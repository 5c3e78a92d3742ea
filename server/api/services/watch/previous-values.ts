import { must } from "../../../lib/base/assert.ts";
import { ChurnMap } from "../../../lib/base/churn-map.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { fetchInBatches, type Fetching } from "../../../state/mvcc/fetching.ts";
import { RECORD_OVERHEAD_BYTES, type KeyVersion } from "../../../state/mvcc/key-version.ts";
import type { Mvcc } from "../../../state/mvcc/mvcc.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { Node } from "../../../member/assembly/node.ts";
import type { HistoryHold } from "./history-hold.ts";
import { SharedEvents, type SharedEvent } from "./shared-events.ts";
import { eventBytes } from "./watch-bytes.ts";

/** The number of events that get their previous values in one time slice. */
const SLICE_EVENTS = 512;
/**
 * Previous values are fetched for a group of consecutive revisions at a time. No further revision is added to a group
 * once it has reached this size.
 */
const GROUP_BYTES = 2 * 1024 * 1024;
/** A load within both limits does not wait for another watcher's load, which may be much larger. */
const SMALL_LOAD_EVENTS = 16;
const SMALL_LOAD_BYTES = 64 * 1024;

/** Events with their previous values. */
export interface EventGroup {
  readonly events: readonly Event[];
  /** Call once the events have been sent or dropped. Until then, other watchers can share them. */
  release(): void;
}

/** The events of one response, which need their previous values. */
export interface PendingEvents {
  readonly events: readonly Event[];
  readonly history: HistoryHold;
  /** The events up to this revision may lack their previous values. */
  readonly optionalRevision: Revision;
  /** Whether a group may end within a revision, because the watcher takes fragments. */
  readonly maySplit?: boolean;
}

/** A group, the number of bytes that could not be reserved for it, or "compacted" if a previous value is gone. */
type LoadResult = EventGroup | number | "compacted";

const loaders = new WeakMap<Node, PreviousValues>();

/** Adds previous values to the events of all watch streams of one member. */
export class PreviousValues {
  readonly #node: Node;
  readonly #shared: SharedEvents;
  /** The loads in progress, by the revision of their first event. The promises never reject. */
  readonly #loads = new ChurnMap<Revision, Promise<unknown>>();

  static of(node: Node): PreviousValues {
    let loader = loaders.get(node);
    if (!loader) loaders.set(node, (loader = new PreviousValues(node)));
    return loader;
  }

  private constructor(node: Node) {
    this.#node = node;
    this.#shared = new SharedEvents(node.clock);
  }

  /**
   * Returns the next group of events, starting at `events[from]`, with `prev_kv` added. Without `maySplit`, a
   * group consists of whole revisions. `prev_kv` is the key's value at the revision before the event. It stays absent if the event created
   * the key, or if it is optional and that revision is compacted.
   *
   * `tryReserve` is called to reserve memory for the result. If it returns false, no values are read and the required
   * size is returned instead. A small group whose values are all in memory is returned synchronously.
   */
  load(pending: PendingEvents, tryReserve: (bytes: number) => boolean, from = 0): LoadResult | Promise<LoadResult> {
    const revision = Number(pending.events[from]?.kv?.modRevision);
    // Another watcher of this revision probably fetches the same values, so wait for it and share them.
    const otherLoad = this.#loads.get(revision);
    if (otherLoad && !this.#isSmall(pending, from)) return otherLoad.then(() => this.#read(pending, tryReserve, from));
    const result = this.#read(pending, tryReserve, from);
    if (result instanceof Promise && !otherLoad) {
      const forget = (): boolean => this.#loads.delete(revision);
      this.#loads.set(revision, result.then(forget, forget));
    }
    return result;
  }

  #isSmall({ events, history }: PendingEvents, from: number): boolean {
    if (events.length - from > SMALL_LOAD_EVENTS) return false;
    const { mvcc } = this.#node.machine;
    const sizes = events
      .slice(from)
      .map((event) => previousVersion(mvcc, event, history.oldestRevision)?.rowBytes ?? 0);
    return sizes.reduce((sum, size) => sum + size, 0) <= SMALL_LOAD_BYTES;
  }

  #read(
    pending: PendingEvents,
    tryReserve: (bytes: number) => boolean,
    from: number,
  ): LoadResult | Promise<LoadResult> {
    const holds: SharedEvent[] = [];
    const result = pending.history.read(() => this.#node.read(this.#loadGroup(pending, tryReserve, from, holds)));
    if (!(result instanceof Promise)) return result;
    return result.catch((error: unknown) => {
      this.#shared.release(holds);
      throw error;
    });
  }

  *#loadGroup(
    { events, history: { oldestRevision }, optionalRevision, maySplit }: PendingEvents,
    tryReserve: (bytes: number) => boolean,
    from: number,
    holds: SharedEvent[],
  ): Fetching<LoadResult> {
    const { mvcc } = this.#node.machine;
    const versions: (KeyVersion | undefined)[] = [];
    let bytes = 0;
    for (let index = from; index < events.length; index++) {
      const event = must(events[index]);
      const isFull = bytes >= GROUP_BYTES || versions.length >= SLICE_EVENTS;
      if (isFull && (maySplit || event.kv?.modRevision !== events[index - 1]?.kv?.modRevision)) break;
      const revision = Number(event.kv?.modRevision);
      if (revision <= oldestRevision && revision > optionalRevision && !isCreation(event)) return "compacted";
      const version = previousVersion(mvcc, event, oldestRevision);
      bytes += eventBytes(event) + (version ? version.rowBytes + RECORD_OVERHEAD_BYTES : 0);
      if (versions.push(version) % SLICE_EVENTS === 0) yield;
    }
    if (!tryReserve(bytes)) return bytes;
    const group = events.slice(from, from + versions.length);
    for (let start = 0; start < group.length; start += SLICE_EVENTS) {
      if (start > 0) yield;
      const missing: number[] = [];
      for (let index = start; index < Math.min(start + SLICE_EVENTS, group.length); index++) {
        const version = versions[index];
        const shared = version && this.#shared.tryHold(must(group[index]), version);
        if (shared) group[index] = hold(holds, shared);
        else if (version) missing.push(index);
      }
      if (missing.length === 0) continue;
      const missingVersions = missing.map((index) => must(versions[index]));
      let fetchedCount = 0;
      for (const batch of fetchInBatches(mvcc, missingVersions)) {
        for (const record of yield* batch) {
          const index = must(missing[fetchedCount++]);
          group[index] = hold(holds, this.#shared.hold(must(group[index]), must(versions[index]), record));
        }
      }
    }
    return { events: group, release: () => this.#shared.release(holds) };
  }
}

/** Returns the size of the previous values of events. It reads only the key index. */
export function previousValueBytes(mvcc: Mvcc, events: readonly Event[]): number {
  return events.reduce((sum, event) => sum + (previousVersion(mvcc, event, mvcc.compactRevision)?.rowBytes ?? 0), 0);
}

function hold(holds: SharedEvent[], shared: SharedEvent): Event {
  holds.push(shared);
  return shared.event;
}

function previousVersion(mvcc: Mvcc, event: Event, oldestRevision: Revision): KeyVersion | undefined {
  const { kv } = event;
  return kv && !isCreation(event) ? mvcc.revisionAt(kv.key, Number(kv.modRevision) - 1, oldestRevision) : undefined;
}

function isCreation({ kv }: Event): boolean {
  return kv?.version === 1n && kv.createRevision === kv.modRevision;
}
