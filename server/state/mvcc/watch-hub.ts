import type { Revision } from "../../lib/base/ids.ts";
import { keyUnits } from "../../lib/base/pace.ts";
import { runToCompletion, type Slices } from "../../lib/base/slices.ts";
import type { Event } from "../../lib/proto/gen/kv_pb.js";
import { toWatchEvent, type KeyChange } from "./events.ts";
import { KeyRangeMap } from "./key-range-map.ts";
import { keyRange } from "./key-range.ts";
import { passesFilter } from "./watch-target.ts";
import type { WatchTarget } from "./watch-target.ts";

/** A subscriber to the events of a key or range, from the next revision or a later one. */
export interface Watcher extends WatchTarget {
  /** Receives all matching events of one revision, in order. The events are shared and must not be modified. */
  deliver(events: readonly Event[], revision: Revision): void;
  /**
   * Called instead of `deliver` if a revision has too many matching events. The watcher must read them from history.
   */
  deferToHistory(revision: Revision): void;
}

/**
 * The maximum number of events of one revision that are delivered to a watcher directly, in one event-loop iteration.
 * If more events match, the watcher reads the revision from history.
 */
export const MAX_EVENTS_AT_ONCE = 1000;
/**
 * The maximum number of deliveries (events times watchers) in one event-loop iteration. That many take about a
 * millisecond.
 */
const MAX_DELIVERIES_PER_ITERATION = 10_000;
/**
 * The approximate number of events that are matched or delivered between two yields. An event with a long key counts as
 * several while it is matched.
 */
const EVENTS_PER_SLICE = 1000;
/**
 * The limit on the total length of one revision's event lists, of which each group of watchers has one. Once it is
 * reached, a group that matches a second or later event reads the revision from history instead.
 */
const MAX_LIST_ENTRIES = 1_000_000;

type WatcherGroup = Set<Watcher>;

/**
 * Dispatches new events to the synced watchers that match them. Watchers of the same keys share one entry, so thousands
 * of them add no cost to a put of another key.
 */
export class WatchHub {
  readonly #groups = new KeyRangeMap<WatcherGroup>();
  readonly #allGroups = new Set<WatcherGroup>();
  #watcherCount = 0;
  #isNotifying = false;

  /** Whether a large revision is being dispatched, so that some watchers have not seen it yet. */
  get isNotifying(): boolean {
    return this.#isNotifying;
  }

  get watcherCount(): number {
    return this.#watcherCount;
  }

  add(watcher: Watcher): void {
    const range = keyRange(watcher.key, watcher.rangeEnd);
    const group = this.#groups.get(range) ?? this.#groups.add(range, new Set());
    this.#allGroups.add(group.add(watcher));
    this.#watcherCount++;
  }

  /** Removes a watcher, and returns whether it was present. */
  remove(watcher: Watcher): boolean {
    const range = keyRange(watcher.key, watcher.rangeEnd);
    const group = this.#groups.get(range);
    if (!group?.delete(watcher)) return false;
    this.#watcherCount--;
    if (group.size > 0) return true;
    this.#groups.remove(range);
    this.#allGroups.delete(group);
    return true;
  }

  /**
   * Dispatches all changes of one revision. Call it once per revision, in order. Watchers may be added and removed
   * during the call, but a removed watcher may still receive these events.
   */
  notify(changes: readonly KeyChange[], revision: Revision): void {
    if (this.#watcherCount === 0 || changes.length === 0) return;
    const [onlyChange] = changes;
    if (onlyChange && changes.length === 1) this.#notifySingleChange(onlyChange, revision);
    else runToCompletion(this.notifyInSlices(changes, revision));
  }

  /**
   * Checks whether dispatching these changes would take too long for one event-loop iteration, given their number, the
   * number of their watchers and the length of their keys.
   */
  needsSlices(changes: readonly KeyChange[]): boolean {
    if (this.#watcherCount === 0) return false;
    if (changes.length > MAX_EVENTS_AT_ONCE) return true;
    // Common case: there are too few watchers to matter, even if all of them match.
    const weightedChangeCount = changes.reduce((sum, { key }) => sum + keyUnits(key.length), 0);
    if (weightedChangeCount * this.#watcherCount <= MAX_DELIVERIES_PER_ITERATION) return false;
    let deliveries = 0;
    return changes.some(({ name }) => {
      this.#groups.forEachContaining(name, ({ size }) => (deliveries += size * keyUnits(name.length)));
      return deliveries > MAX_DELIVERIES_PER_ITERATION;
    });
  }

  /** Like `notify`, but yields between slices. No other revision may be dispatched until it is done. */
  *notifyInSlices(changes: readonly KeyChange[], revision: Revision): Slices<void> {
    this.#isNotifying = true;
    const eventsByGroup = new Map<WatcherGroup, Event[] | "too many">();
    let listEntries = 0;
    let work = 0;
    for (const change of changes) {
      let event: Event | undefined;
      this.#groups.forEachContaining(change.name, (group) => {
        event ??= toWatchEvent(change);
        const groupEvents = eventsByGroup.get(group);
        if (!groupEvents) eventsByGroup.set(group, [event]);
        else if (groupEvents !== "too many") {
          if (groupEvents.length < MAX_EVENTS_AT_ONCE && listEntries++ < MAX_LIST_ENTRIES) groupEvents.push(event);
          else eventsByGroup.set(group, "too many");
        }
        work += keyUnits(change.name.length);
      });
      work += keyUnits(change.name.length);
      if (work < EVENTS_PER_SLICE) continue;
      work = 0;
      yield;
    }
    yield* this.#dispatch(eventsByGroup, revision, work);
  }

  /** Makes every watcher read a revision from history, because its changes are not in memory. */
  *deferAll(revision: Revision): Slices<void> {
    this.#isNotifying = true;
    yield* this.#dispatch(
      this.#allGroups.values().map((group) => [group, "too many"]),
      revision,
      0,
    );
  }

  *#dispatch(
    eventsByGroup: Iterable<readonly [WatcherGroup, readonly Event[] | "too many"]>,
    revision: Revision,
    workSoFar: number,
  ): Slices<void> {
    let work = workSoFar;
    for (const [group, groupEvents] of eventsByGroup) {
      const filteredEvents = groupEvents === "too many" ? undefined : new FilteredEvents(groupEvents);
      // The group may change during a yield. Removed watchers are skipped, and new ones start after this revision.
      for (const watcher of group) {
        if (revision >= watcher.minRevision) dispatchToWatcher(watcher, filteredEvents, revision);
        work += 1 + (filteredEvents?.all.length ?? 0);
        if (work < EVENTS_PER_SLICE) continue;
        work = 0;
        yield;
      }
    }
    this.#isNotifying = false;
  }

  /** The fast path for a revision with one change, which is the common case. All its watchers get the same array. */
  #notifySingleChange(change: KeyChange, revision: Revision): void {
    const watchers: Watcher[] = [];
    this.#groups.forEachContaining(change.name, (group) => {
      for (const watcher of group) if (revision >= watcher.minRevision) watchers.push(watcher);
    });
    if (watchers.length === 0) return;
    const event = toWatchEvent(change);
    const events = [event];
    for (const watcher of watchers) if (passesFilter(watcher, event)) watcher.deliver(events, revision);
  }
}

function dispatchToWatcher(watcher: Watcher, filteredEvents: FilteredEvents | undefined, revision: Revision): void {
  if (!filteredEvents) {
    watcher.deferToHistory(revision);
    return;
  }
  const watcherEvents = filteredEvents.forWatcher(watcher);
  if (watcherEvents.length > 0) watcher.deliver(watcherEvents, revision);
}

/** The events for the watchers of the same keys. Watchers with the same filters get the same array. */
class FilteredEvents {
  readonly all: readonly Event[];
  #withoutPuts: readonly Event[] | undefined;
  #withoutDeletes: readonly Event[] | undefined;

  constructor(all: readonly Event[]) {
    this.all = all;
  }

  forWatcher({ noPut, noDelete }: Watcher): readonly Event[] {
    if (noPut && noDelete) return [];
    if (noPut) return (this.#withoutPuts ??= this.all.filter((event) => passesFilter({ noPut, noDelete }, event)));
    if (noDelete)
      return (this.#withoutDeletes ??= this.all.filter((event) => passesFilter({ noPut, noDelete }, event)));
    return this.all;
  }
}
