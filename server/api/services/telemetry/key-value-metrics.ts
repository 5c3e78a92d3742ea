import type { Node } from "../../../member/assembly/node.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../member/assembly/node-options.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import { registerRows, type MetricRow } from "./metric-rows.ts";

/** Registers the key-value store's metrics: operation counts, sizes, revisions, compaction, hashing and watchers. */
export function registerKeyValueMetrics(node: Node, metrics: Metrics): void {
  const { mvcc, compaction, hash, watches } = node.stats;
  registerRows(metrics, {
    counters: [
      ["etcd_mvcc_range_total", "Total number of ranges seen by this member.", () => mvcc.ranges],
      ["etcd_mvcc_put_total", "Total number of puts seen by this member.", () => mvcc.puts],
      ["etcd_mvcc_delete_total", "Total number of deletes seen by this member.", () => mvcc.deletes],
      ["etcd_mvcc_txn_total", "Total number of txns seen by this member.", () => mvcc.txns],
      ["kvorum_value_cache_hits_total", "Stored values that requests found in memory.", () => mvcc.cacheHits],
      [
        "kvorum_value_cache_misses_total",
        "Stored values that requests fetched from the store.",
        () => mvcc.cacheMisses,
      ],
      [
        "etcd_debugging_mvcc_db_compaction_keys_total",
        "Total number of db keys compacted.",
        () => compaction.deletedRows,
      ],
      ["etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", () => watches.sentEvents],
    ],
    gauges: [
      ...sizes(node),
      ...indexMemory(node),
      [
        "etcd_debugging_mvcc_db_compaction_last",
        "The unix time of the last db compaction. Resets to 0 on start.",
        () => compaction.lastUnixSeconds,
      ],
      ["etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", () => watches.streams],
      ["etcd_debugging_mvcc_watcher_total", "Total number of watchers.", () => node.state.watchers.watcherCount],
      [
        "etcd_debugging_mvcc_slow_watcher_total",
        "Total number of unsynced slow watchers.",
        () => node.state.watchers.behindCount,
      ],
      [
        "etcd_debugging_mvcc_pending_events_total",
        "Total number of pending events to be sent.",
        () => watches.pendingEvents,
      ],
    ],
    histograms: [
      ["etcd_mvcc_hash_duration_seconds", "Time to hash the whole store.", hash.fullHashSeconds],
      ["etcd_mvcc_hash_rev_duration_seconds", "Time to hash the key history up to a revision.", hash.revisionSeconds],
      [
        "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
        "Duration of one time slice of an index compaction.",
        compaction.indexPauseMs,
      ],
      [
        "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
        "Time to delete one batch of revisions during a compaction.",
        compaction.rowsPauseMs,
      ],
      [
        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
        "Total duration of a compaction, including the pauses between its batches.",
        compaction.totalMs,
      ],
    ],
  });
}

/** Returns the quota in bytes, or -1 if it is disabled, as etcd reports it. */
function reportedQuotaBytes({ config: { quotaBytes } }: Node): number {
  if (quotaBytes < 0) return -1;
  return quotaBytes === 0 ? DEFAULT_QUOTA_BYTES : quotaBytes;
}

/**
 * Returns the size and revision gauges. They read `node.machine` at each scrape, because installing a snapshot replaces
 * the state machine.
 */
function sizes(node: Node): readonly MetricRow[] {
  return [
    ["etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", () => reportedQuotaBytes(node)],
    [
      "etcd_mvcc_db_total_size_in_bytes",
      "Total size of the underlying database physically allocated in bytes.",
      () => node.machine.sizes.dbSize,
    ],
    [
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Total size of the underlying database logically in use in bytes.",
      () => node.machine.sizes.dbSizeInUse,
    ],
    [
      "etcd_mvcc_db_open_read_transactions",
      "The number of open reads, which delay the deletion of the revisions that they need.",
      () => node.state.openReads(),
    ],
    ["kvorum_value_cache_bytes", "Current size of the value cache in bytes.", () => node.machine.mvcc.cacheBytes],
    ["etcd_debugging_mvcc_keys_total", "Total number of keys.", () => node.machine.mvcc.keyCount],
    ["etcd_debugging_mvcc_current_revision", "The current revision of store.", () => node.machine.mvcc.currentRevision],
    [
      "etcd_debugging_mvcc_compact_revision",
      "The revision of the last compaction in store.",
      () => node.machine.mvcc.compactRevision,
    ],
    [
      "etcd_debugging_mvcc_total_put_size_in_bytes",
      "The total size of put kv pairs seen by this member.",
      () => node.stats.mvcc.putBytes,
    ],
    ["etcd_debugging_auth_revision", "The current revision of auth store.", () => node.machine.auth.revision],
  ];
}

function indexMemory(node: Node): readonly MetricRow[] {
  return [
    [
      "kvorum_index_memory_bytes",
      "Memory that counts for the key index and the leases.",
      () => node.machine.indexMemory.usedBytes,
    ],
    [
      "kvorum_index_memory_limit_bytes",
      "The value of kvorum_index_memory_bytes at which this member raises the NOSPACE alarm.",
      () => node.machine.indexMemory.limitBytes,
    ],
    [
      "kvorum_index_memory_alarm",
      "1 if this member has a NOSPACE alarm that memory caused, and otherwise 0.",
      () => Number(hasMemoryAlarm(node)),
    ],
  ];
}

function hasMemoryAlarm({ machine, selfId }: Node): boolean {
  // A snapshot from the leader includes the alarm but not its cause, so a full index also counts as the cause.
  const isCausedByMemory = machine.indexMemory.hasCausedNoSpaceAlarm || machine.indexMemory.isFull;
  return isCausedByMemory && machine.alarms.list(AlarmType.NOSPACE).some(({ memberID }) => memberID === selfId);
}
