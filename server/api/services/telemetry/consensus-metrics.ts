import { hexId } from "../../../lib/base/ids.ts";
import { IMPAIRMENT_CAUSES } from "../../../lib/base/impairment-cause.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";
import { alarmName } from "../../../state/apply/alarm-name.ts";
import { registerRows, seriesIfObserved, type MetricRow } from "./metric-rows.ts";

/** Registers the Raft metrics: leadership, proposed, committed and applied entries, and apply and range latency. */
export function registerConsensusMetrics(node: Node, metrics: Metrics): void {
  const { apply } = node.stats;
  registerRows(metrics, { counters: counters(node), gauges: gauges(node) });
  metrics.histogramFunc("etcd_server_apply_duration_seconds", "Time to apply a request from the Raft log.", () =>
    apply.operations.flatMap(({ operation, succeeded, failed }) => [
      ...seriesIfObserved({ op: operation, success: "true", version: "v3" }, succeeded),
      ...seriesIfObserved({ op: operation, success: "false", version: "v3" }, failed),
    ]),
  );
  metrics.histogramFunc("etcd_server_range_duration_seconds", "Time to execute a range request.", () => [
    ...seriesIfObserved({ success: "true" }, apply.rangeSucceeded),
    ...seriesIfObserved({ success: "false" }, apply.rangeFailed),
  ]);
}

function counters({ leadership, stats: { consensus, apply, log } }: Node): readonly MetricRow[] {
  return [
    ["etcd_server_leader_changes_seen_total", "The number of leader changes seen.", () => leadership.leaderChanges],
    [
      "etcd_server_proposals_failed_total",
      "The total number of failed proposals seen.",
      () => consensus.failedProposals,
    ],
    [
      "kvorum_proposals_repeated_total",
      "The total number of proposals that were lost with a leader and proposed again.",
      () => consensus.repeatedProposals,
    ],
    [
      "etcd_server_slow_read_indexes_total",
      "The total number of ReadIndex requests that got no response in time.",
      () => consensus.slowReads,
    ],
    [
      "etcd_server_read_indexes_failed_total",
      "The total number of ReadIndex requests that were lost with the leader.",
      () => consensus.failedReads,
    ],
    [
      "etcd_server_heartbeat_send_failures_total",
      "The total number of heartbeats that this leader sent late, usually because its event loop or disk is overloaded.",
      () => log.lateHeartbeats,
    ],
    [
      "etcd_server_slow_apply_total",
      "The total number of requests that were slow to apply or read.",
      () => apply.slowCount,
    ],
    [
      "etcd_server_learner_promote_successes",
      "The total number of successful learner promotions while this member is leader.",
      () => consensus.promotions,
    ],
    [
      "etcd_server_learner_promote_failures",
      "The total number of failed learner promotions while this member is leader.",
      () =>
        Array.from(consensus.failedPromotions, ([fault, value]) => ({
          labels: { Reason: faultStatus[fault][1] },
          value,
        })),
    ],
  ];
}

function gauges(node: Node): readonly MetricRow[] {
  const { consensus } = node.stats;
  return [
    [
      "etcd_server_has_leader",
      "Whether or not a leader exists. 1 is existence, 0 is not.",
      () => (node.raftStatus.leader === 0n ? 0 : 1),
    ],
    [
      "etcd_server_is_leader",
      "Whether or not this member is a leader. 1 if is, 0 otherwise.",
      () => Number(node.leadership.isLeader),
    ],
    [
      "etcd_server_is_learner",
      "Whether or not this member is a learner. 1 if is, 0 otherwise.",
      () => Number(node.isLearner),
    ],
    [
      "etcd_server_proposals_committed_total",
      "The total number of consensus proposals committed.",
      () => node.raftStatus.commitIndex,
    ],
    [
      "etcd_server_proposals_applied_total",
      "The total number of consensus proposals applied.",
      () => node.raftStatus.appliedIndex,
    ],
    [
      "etcd_server_proposals_pending",
      "The current number of pending proposals to commit.",
      () => consensus.pendingProposals(),
    ],
    [
      "etcd_server_snapshot_apply_in_progress_total",
      "1 if the server is applying the incoming snapshot. 0 if none.",
      () => consensus.snapshotsInstalling,
    ],
    [
      "kvorum_impaired",
      "Whether this member sends its clients to other members, by cause. 1 if it does, 0 otherwise.",
      () =>
        Object.keys(IMPAIRMENT_CAUSES).map((cause) => ({
          labels: { cause },
          value: Number(cause === node.impairment.cause),
        })),
    ],
    ["etcd_debugging_server_alarms", "Alarms for every member in cluster.", () => alarms(node)],
  ];
}

function alarms({ machine }: Node) {
  return machine.alarms.list(AlarmType.NONE).map(({ memberID, alarm }) => ({
    labels: { alarm_type: alarmName(alarm), server_id: hexId(memberID) },
    value: 1,
  }));
}
