import { Distribution, doublingBounds } from "../../lib/base/distribution.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import type { IoLatency } from "../../lib/base/io-latency.ts";

/** etcd's histogram buckets for disk latency, from 1 millisecond to 8 seconds. */
export const DISK_BOUNDS_S = doublingBounds(0.001, 14);

/** Statistics of the Raft log since the process started. They are converted to metrics at each scrape. */
export class LogStats {
  readonly walSyncSeconds = new Distribution(DISK_BOUNDS_S);
  readonly walWriteSeconds = new Distribution(DISK_BOUNDS_S);
  /** The time to write a local snapshot's marker to the WAL. */
  readonly markerSeconds = new Distribution(DISK_BOUNDS_S);
  walBytes = 0;
  lateHeartbeats = 0;
  /** Returns the size of the WAL segments that are kept only for other members. */
  retainedBytes = (): number => 0;
  /** Receives the result of each probe of a peer. */
  onRoundTrip: ((peer: NodeId, seconds: number) => void) | undefined;
  readonly syncedAppends: IoLatency | undefined;

  constructor(syncedAppends?: IoLatency) {
    this.syncedAppends = syncedAppends;
  }
}
