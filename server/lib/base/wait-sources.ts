import { IoLatency } from "./io-latency.ts";
import type { ThreadClock } from "./thread-clock.ts";

/** The member's measurements from which each call derives its waits. They are updated once for a batch of calls. */
export class WaitSources {
  readonly clock: ThreadClock;
  /** The appends to the WAL that need a sync. */
  readonly wal: IoLatency;
  /** The store's I/O for which applying waits. */
  readonly store: IoLatency;
  hasPeers = false;

  constructor(clock: ThreadClock) {
    this.clock = clock;
    this.wal = new IoLatency(clock);
    this.store = new IoLatency(clock);
  }
}
