import { storeMethods } from "#/server/storage/backend/store-methods.ts";
import type { Store } from "#/server/storage/backend/store.ts";
import { Pins } from "#/server/lib/base/pins.ts";
import type { Replica } from "#/server/member/data-dir/replica.ts";
import type { PeerCalls } from "#/server/lib/ports/network.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import { Watchers } from "#/server/member/tasks/store/watchers.ts";
import { SLICED_WORK } from "#/server/lib/scheduling/limits.ts";
import { WorkQueue } from "#/server/lib/scheduling/work-queue.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";
import { recordSource } from "#/test/support/storage/unreadable-records.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const EMPTY_CONF_STATE = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** A member's watchers on a store in memory, which counts the rows that they read. */
export class WatchedStore {
  readonly clock = new ManualClock();
  readonly testMachine = new TestMachine();
  readonly rowsRead = { scanned: 0, lookedUp: 0 };
  readonly replica: Replica = {
    machine: this.testMachine.machine,
    store: countRows(new MemoryStore(), this.rowsRead),
    storeFolder: "",
    confState: EMPTY_CONF_STATE,
  };
  readonly flusher = new StoreFlusher(this.replica, this.clock, rethrow);
  /** Returns the record that the only peer sends for an unreadable one. */
  peerRecord: PeerCalls["record"] = () => Promise.reject(new PeerCallError("HTTP status 404"));
  readonly watchers = new Watchers({
    heldEventBytes: 32 * 1024 * 1024,
    replica: this.replica,
    flusher: this.flusher,
    records: recordSource(this.replica, (...request) => this.peerRecord(...request)),
    pins: new Pins(),
    workQueue: new WorkQueue(this.clock, SLICED_WORK),
    clock: this.clock,
    onFailure: (error) => this.onFailure(error),
  });
  /** Receives the watchers' fatal errors. */
  onFailure: (error: unknown) => void = rethrow;

  /** Runs the event loop until no watcher is behind, and returns the number of iterations. */
  async catchUp(afterIteration?: () => void): Promise<number> {
    let iterations = 0;
    for (; this.watchers.behindCount > 0; iterations++) {
      await new Promise(setImmediate);
      afterIteration?.();
      this.clock.advance(100);
    }
    return iterations;
  }
}

function countRows(store: Store, counts: WatchedStore["rowsRead"]): Store {
  return {
    ...storeMethods(store),
    getMany(keys) {
      counts.lookedUp += keys.length;
      return store.getMany(keys);
    },
    scan(range) {
      const scan = store.scan(range);
      return {
        ...scan,
        async next(byteLimit) {
          const rows = await scan.next(byteLimit);
          counts.scanned += rows.length;
          return rows;
        },
      };
    },
  };
}

function rethrow(error: unknown): never {
  throw error;
}
