import type { Revision } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { eventsToChanges, type Change, type History } from "./history.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { VirtualTime } from "./virtual-time.ts";
import { WatchRecord, type WatchChecker } from "./watch-checker.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), noPut: false, noDelete: false };
/** After one in this many deliveries, the slow watcher stops accepting events for a while. */
const BACKPRESSURE_ONE_IN = 5;
const MAX_BACKPRESSURE_MS = 400;

export interface ObserversOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly history: History;
  readonly watches: WatchChecker;
  readonly leases: LeaseChecker;
}

/**
 * Runs the simulation's watchers. Every member has a watcher of all keys, which records the history. There is also one
 * slow watcher of a partial key range. When the slow watcher's member dies, that watcher resumes where it left off, on
 * the next member that starts.
 */
export class Observers {
  readonly #options: ObserversOptions;
  #slowWatcherRevision: Revision = 1;
  #slowWatcherMember: SimulatedMember | undefined;

  constructor(options: ObserversOptions) {
    this.#options = options;
  }

  onStarted(member: SimulatedMember, node: Node): void {
    // Watch from the first revision, to check that the member's recovered data matches the earlier history.
    this.#watchAllKeys(member, node, 1);
    if (this.#slowWatcherMember?.isAlive !== true) this.#startSlowWatcher(member, node);
  }

  #watchAllKeys(member: SimulatedMember, node: Node, from: Revision): void {
    const { time, history, watches, leases } = this.#options;
    const { process } = member;
    const record = watches.open(new WatchRecord(`watcher of all keys at ${member.name}`, from));
    node.watch(ALL_KEYS, from, {
      isReady: () => true,
      deliver: (events, revision) => {
        if (process?.isAlive !== true) return true;
        const changes = eventsToChanges(events);
        const isNew = history.changes(revision) === undefined;
        history.observe(revision, changes, member.name, time.nowMs);
        record.recordDelivery(revision, changes);
        if (isNew) this.#reportDeletions(changes, leases);
        return true;
      },
      deliverStored: failOnStored,
      onUnreadable: failOnUnreadable,
      onCompacted: (revision) => {
        if (process?.isAlive === true) this.#watchAllKeys(member, node, revision + 1);
      },
    });
  }

  #reportDeletions(changes: readonly Change[], leases: LeaseChecker): void {
    for (const { key, value } of changes)
      if (value === undefined) leases.recordKeyDeletion(key, this.#options.time.nowMs);
  }

  #startSlowWatcher(member: SimulatedMember, node: Node): void {
    const { time, random, watches } = this.#options;
    const { process } = member;
    this.#slowWatcherMember = member;
    const from = this.#slowWatcherRevision;
    const record = watches.open(new WatchRecord(`slow watcher at ${member.name}`, from, isInSlowWatcherRange));
    let readyMs = 0;
    node.watch({ ...ALL_KEYS, key: Buffer.from("k2"), rangeEnd: Buffer.from("k4") }, from, {
      isReady() {
        return time.nowMs >= readyMs;
      },
      deliver: (events, revision) => {
        if (process?.isAlive !== true) return true;
        record.recordDelivery(revision, eventsToChanges(events));
        this.#slowWatcherRevision = revision + 1;
        if (random.below(BACKPRESSURE_ONE_IN) > 0) return true;
        readyMs = time.nowMs + random.below(MAX_BACKPRESSURE_MS);
        return false;
      },
      deliverStored: failOnStored,
      onUnreadable: failOnUnreadable,
      onCompacted: (revision) => {
        this.#slowWatcherRevision = revision + 1;
        if (process?.isAlive === true) this.#startSlowWatcher(member, node);
      },
    });
  }
}

function isInSlowWatcherRange(key: string): boolean {
  return key >= "k2" && key < "k4";
}

function failOnStored(): never {
  throw new Error("a revision exceeds the memory, although the simulation sets no limit");
}

function failOnUnreadable(): never {
  throw new Error("a watcher cannot read a record, although the simulation damages none");
}
