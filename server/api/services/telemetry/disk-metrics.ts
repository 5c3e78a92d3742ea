import { Distribution, doublingBounds } from "../../../lib/base/distribution.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows } from "./metric-rows.ts";

/** Registers the disk metrics: WAL writes and syncs, store commits, defragmentation and snapshots. */
export function registerDiskMetrics({ stats: { disk, log } }: Node, metrics: Metrics): void {
  // Used for commit and snapshot phases that Kvorum does not have. Their metrics exist only so that queries for them
  // work.
  const emptyDistribution = new Distribution(doublingBounds(0.001, 14));
  registerRows(metrics, {
    gauges: [
      ["etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", () => log.walBytes],
      ["kvorum_retained_wal_bytes", "Size of the WAL kept for members that are behind.", () => log.retainedBytes()],
      [
        "etcd_disk_defrag_inflight",
        "Whether or not defrag is active on the member. 1 means active, 0 means not.",
        () => Math.min(1, disk.defragsRunning),
      ],
    ],
    histograms: [
      ["etcd_disk_wal_fsync_duration_seconds", "Time to sync the WAL (fdatasync).", log.walSyncSeconds],
      ["etcd_disk_wal_write_duration_seconds", "Time to write a batch to the WAL.", log.walWriteSeconds],
      [
        "etcd_disk_backend_commit_duration_seconds",
        "Time to commit one synced batch of applied changes to the store.",
        disk.commitSeconds,
      ],
      [
        "etcd_debugging_disk_backend_commit_write_duration_seconds",
        "Time that a commit spends in the store's synced write.",
        disk.commitWriteSeconds,
      ],
      [
        "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
        "Always empty, because LevelDB does not rebalance a tree.",
        emptyDistribution,
      ],
      [
        "etcd_debugging_disk_backend_commit_spill_duration_seconds",
        "Always empty, because LevelDB does not spill pages.",
        emptyDistribution,
      ],
      ["etcd_disk_backend_defrag_duration_seconds", "Time to defragment the store.", disk.defragSeconds],
      [
        "etcd_disk_backend_snapshot_duration_seconds",
        "Time to create a snapshot of the store and send it.",
        disk.snapshotSeconds,
      ],
      [
        "etcd_snap_db_save_total_duration_seconds",
        "Time to receive a snapshot from the leader and build a store from it.",
        disk.receivedSeconds,
      ],
      [
        "etcd_snap_db_fsync_duration_seconds",
        "Time to sync the store that was built from a received snapshot.",
        disk.receivedSyncSeconds,
      ],
      [
        "etcd_snap_fsync_duration_seconds",
        "Time to write and sync a local snapshot, which is a marker in the WAL.",
        log.markerSeconds,
      ],
      [
        "etcd_debugging_snap_save_total_duration_seconds",
        "Time to save a local snapshot, which is a marker in the WAL.",
        log.markerSeconds,
      ],
      [
        "etcd_debugging_snap_save_marshalling_duration_seconds",
        "Always empty, because a local snapshot is only a marker in the WAL.",
        emptyDistribution,
      ],
    ],
  });
}
