import type { ByteString } from "../base/byte-string.ts";
import type { Revision } from "../base/ids.ts";
import { keyUnits } from "../base/pace.ts";
import { atOnce, type Slices } from "../base/slices.ts";
import { LargeMap } from "../base/large-map.ts";
import type { Event } from "../proto/gen/kv_pb.js";
import { eventOf, type KeyChange } from "./events.ts";
import { IntervalTree } from "./interval-tree.ts";
import { keyRange } from "./key-range.ts";
import { passesFilter } from "./watch-target.ts";
import type { WatchTarget } from "./watch-target.ts";

/** Someone who wants the events of keys from now (or from a future revision) on. */
export interface Watcher extends WatchTarget {
  /** Called with all its events of one revision, in order. The events are shared: never change them. */
  deliver(events: readonly Event[], revision: Revision): void;
  /** Instead of `deliver`, where a revision has more events for it than are handed over at once. */
  readLater(revision: Revision): void;
}

/** Events that a watcher is given in one turn of the event loop. Of a revision with more it reads them from history. */
export const MAX_EVENTS_AT_ONCE = 1000;
/** Events times watchers that are handed over in one turn: about a millisecond. */
const MAX_DELIVERIES_AT_ONCE = 10_000;
/** Events that are handed over, or passed by, between two looks at the clock. */
const SLICE_WORK = 1000;
/** Places in the lists of one revision, for all ranges together. Who wants more than one beyond that reads history. */
const MAX_LISTED = 1_000_000;

type Group = Set<Watcher>;

/**
 * Hands new events to the synced watchers that they concern. Watchers of one key are found by hash, those of a
 * range by an interval tree, and watchers of the same keys share one entry: thousands of them cost a put nothing
 * unless its key is theirs.
 */
export class WatchHub {
  readonly #byKey = new LargeMap<Group>();
  readonly #byRange = new IntervalTree<Group>();
  #watcherCount = 0;
  #isNotifying = false;

  /** A large revision is being handed over: its watchers have not seen it yet. */
  get isNotifying(): boolean {
    return this.#isNotifying;
  }

  get watcherCount(): number {
    return this.#watcherCount;
  }

  add(watcher: Watcher): void {
    this.#groupOf(watcher).add(watcher);
    this.#watcherCount++;
  }

  /** Whether it was there. */
  remove(watcher: Watcher): boolean {
    const { from, to, isSingle } = keyRange(watcher.key, watcher.rangeEnd);
    const group = isSingle ? this.#byKey.get(from) : this.#byRange.get(from, to);
    if (!group?.delete(watcher)) return false;
    this.#watcherCount--;
    if (group.size > 0) return true;
    if (isSingle) this.#byKey.delete(from);
    else this.#byRange.remove(from, to);
    return true;
  }

  /**
   * All changes of one revision; call it once per revision, in order. Watchers may be added and removed
   * meanwhile, but one that is removed may still be given these events.
   */
  notify(changes: readonly KeyChange[], revision: Revision): void {
    if (this.#watcherCount === 0 || changes.length === 0) return;
    const [only] = changes;
    if (only && changes.length === 1) this.#notifyOfOne(only, revision);
    else atOnce(this.notifyInSlices(changes, revision));
  }

  /** Whether handing these over takes longer than a turn of the event loop may: by their number, that of their watchers, or the length of their keys. */
  isMuch(changes: readonly KeyChange[]): boolean {
    if (this.#watcherCount === 0) return false;
    if (changes.length > MAX_EVENTS_AT_ONCE) return true;
    // Most often there are too few watchers, whichever they concern.
    const units = changes.reduce((sum, { key }) => sum + keyUnits(key.length), 0);
    if (units * this.#watcherCount <= MAX_DELIVERIES_AT_ONCE) return false;
    let deliveries = 0;
    return changes.some(({ name }) => {
      this.#groupsOf(name, ({ size }) => (deliveries += size * keyUnits(name.length)));
      return deliveries > MAX_DELIVERIES_AT_ONCE;
    });
  }

  /** The same with pauses, for a revision of any size. No other revision may come meanwhile. */
  *notifyInSlices(changes: readonly KeyChange[], revision: Revision): Slices<void> {
    this.#isNotifying = true;
    const wanted = new Map<Group, Event[] | "too many">();
    let listed = 0;
    let work = 0;
    for (const change of changes) {
      let event: Event | undefined;
      this.#groupsOf(change.name, (group) => {
        event ??= eventOf(change);
        const theirs = wanted.get(group);
        if (!theirs) wanted.set(group, [event]);
        else if (theirs !== "too many") {
          if (theirs.length < MAX_EVENTS_AT_ONCE && listed++ < MAX_LISTED) theirs.push(event);
          else wanted.set(group, "too many");
        }
        work += keyUnits(change.name.length);
      });
      work += keyUnits(change.name.length);
      if (work < SLICE_WORK) continue;
      work = 0;
      yield;
    }
    for (const [group, theirs] of wanted) {
      const chosen = theirs === "too many" ? undefined : new ChosenEvents(theirs);
      // Without those who left during a pause; who came then has seen this revision.
      for (const watcher of group) {
        if (revision >= watcher.minRevision) handOver(watcher, chosen, revision);
        work += 1 + (chosen?.all.length ?? 0);
        if (work < SLICE_WORK) continue;
        work = 0;
        yield;
      }
    }
    this.#isNotifying = false;
  }

  /** What most writes bring: all its watchers are given the same array. */
  #notifyOfOne(change: KeyChange, revision: Revision): void {
    const watchers: Watcher[] = [];
    this.#groupsOf(change.name, (group) => {
      for (const watcher of group) if (revision >= watcher.minRevision) watchers.push(watcher);
    });
    if (watchers.length === 0) return;
    const event = eventOf(change);
    const events = [event];
    for (const watcher of watchers) if (passesFilter(watcher, event)) watcher.deliver(events, revision);
  }

  #groupsOf(key: ByteString, visit: (group: Group) => void): void {
    const single = this.#byKey.get(key);
    if (single) visit(single);
    this.#byRange.stab(key, visit);
  }

  #groupOf(watcher: Watcher): Group {
    const { from, to, isSingle } = keyRange(watcher.key, watcher.rangeEnd);
    const known = isSingle ? this.#byKey.get(from) : this.#byRange.get(from, to);
    if (known) return known;
    const group: Group = new Set();
    if (isSingle) this.#byKey.set(from, group);
    else this.#byRange.add(from, to, group);
    return group;
  }
}

function handOver(watcher: Watcher, chosen: ChosenEvents | undefined, revision: Revision): void {
  if (!chosen) {
    watcher.readLater(revision);
    return;
  }
  const theirs = chosen.for(watcher);
  if (theirs.length > 0) watcher.deliver(theirs, revision);
}

/** The events of watchers of the same keys: those who leave out the same are given the same array. */
class ChosenEvents {
  readonly all: readonly Event[];
  #withoutPuts: readonly Event[] | undefined;
  #withoutDeletes: readonly Event[] | undefined;

  constructor(all: readonly Event[]) {
    this.all = all;
  }

  for({ noPut, noDelete }: Watcher): readonly Event[] {
    if (noPut && noDelete) return [];
    if (noPut) return (this.#withoutPuts ??= this.all.filter((event) => passesFilter({ noPut, noDelete }, event)));
    if (noDelete)
      return (this.#withoutDeletes ??= this.all.filter((event) => passesFilter({ noPut, noDelete }, event)));
    return this.all;
  }
}
