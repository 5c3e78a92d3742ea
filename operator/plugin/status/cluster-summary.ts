import { containerCommands } from "../../resources/pod/container-commands.ts";
import { quotaFromCommand } from "../../resources/pod/server-arguments.ts";
import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { findCondition, type Condition } from "../../types/condition.ts";
import type { EtcdClusterStatus, MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import { metricValue } from "../members/member-metrics.ts";
import { currentHealth, type CurrentHealth } from "./current-health.ts";
import type { Problem, Severity } from "./problem.ts";
import { findProblems, type StatusInputs } from "./problems.ts";

/** The summary of one member. An unknown value is undefined. */
export interface MemberSummary extends Pick<MemberStatus, "name" | "phase" | "healthy"> {
  /** Whether neither the operator nor the plugin can reach the member, although its pod is ready. */
  readonly healthUnknown: boolean;
  readonly role: MemberStatus["role"];
  /** What the member's pod and metrics show now. Undefined if the user may not list pods. */
  readonly current: CurrentHealth["state"] | undefined;
  /** Undefined if the status is stale. */
  readonly progress: MemberStatus["progress"];
  readonly node: string | undefined;
  /** The number of committed log entries that the member has not applied yet. */
  readonly lagEntries: number | undefined;
  readonly keys: number | undefined;
  readonly dbSizeBytes: number | undefined;
  readonly dbSizeInUseBytes: number | undefined;
  readonly quotaBytes: number | undefined;
}

/** The result of `status`, as `-o json` prints it. */
export interface ClusterSummary {
  readonly name: string;
  readonly namespace: string;
  /** The severity of the worst problem. Without one, the cluster is Ready, or the operator is Changing it. */
  readonly state: Severity | "Ready" | "Changing";
  /** Whether the condition Ready is True. Such a cluster can still have problems. */
  readonly ready: boolean;
  /** Whether the cluster's status is stale. The members' health then comes from their pods and metrics alone. */
  readonly stale: boolean;
  /** The reason and the message of the Ready condition, or of the problem StatusStale. */
  readonly reason: string;
  readonly message: string;
  readonly replicas: number;
  /** The number of voters, as the operator last saw it. */
  readonly voters: number | undefined;
  readonly leader: string | undefined;
  readonly partner: EtcdClusterStatus["partner"];
  readonly seeding: EtcdClusterStatus["seeding"];
  readonly lineage: EtcdClusterStatus["lineage"];
  readonly replacedData: EtcdClusterStatus["replacedData"];
  readonly version: string | undefined;
  readonly etcdVersion: string | undefined;
  readonly endpoint: string | undefined;
  readonly volumeSize: string | undefined;
  readonly tls: EtcdClusterStatus["tls"];
  readonly authentication: boolean | undefined;
  readonly lastBackup: EtcdClusterStatus["lastBackup"];
  readonly nextBackupAt: string | undefined;
  readonly archive: ArchiveStatus | undefined;
  /** The PolicyApplied condition. Undefined if the cluster has no limits and no audit rules. */
  readonly policy: Pick<Condition, "status" | "reason" | "message"> | undefined;
  readonly members: readonly MemberSummary[];
  /** The worst comes first. */
  readonly problems: readonly Problem[];
  readonly risks: NonNullable<EtcdClusterStatus["risks"]>;
  /** The reasons why some values come from the cluster's status instead of from the members. */
  readonly warnings: readonly string[];
}

/** Summarizes a cluster. */
export function clusterSummary(inputs: StatusInputs): ClusterSummary {
  const { metadata, spec, status = {} } = inputs.cluster;
  const ready = findCondition(status.conditions, "Ready");
  const policy = findCondition(status.conditions, "PolicyApplied");
  const nextBackups = inputs.schedules?.flatMap((schedule) => schedule.status?.nextScheduleTime ?? []);
  const problems = findProblems(inputs);
  const stale = problems.find(({ reason }) => reason === "StatusStale");
  const members = memberRows(inputs, stale !== undefined).map((member) =>
    memberSummary(inputs, member, stale !== undefined),
  );
  // After a loss of quorum, `status.leader` still names the last leader, so it is not shown.
  const recordedLeader =
    status.quorumLostAt === undefined && spec.replicas > 0 ? status.leader || undefined : undefined;
  const isLeaderKnownNow = stale !== undefined || inputs.scrapes.texts.size > 0;
  return {
    name: metadata.name,
    namespace: metadata.namespace,
    state: problems[0]?.severity ?? (ready?.status === "True" ? "Ready" : "Changing"),
    ready: ready?.status === "True" && !stale,
    stale: stale !== undefined,
    reason: (stale ?? ready)?.reason ?? "Unknown",
    message: (stale ?? ready)?.message ?? "the cluster has no status yet",
    replicas: spec.replicas,
    // The voters of the etcd that is being taken over have no rows, and neither have those of a hibernated cluster.
    voters: isTakingOver(status) || spec.replicas === 0 ? undefined : status.voters,
    leader: isLeaderKnownNow ? members.find(({ role }) => role === "Leader")?.name : recordedLeader,
    partner: status.partner,
    seeding: status.seeding,
    lineage: status.lineage,
    replacedData: status.replacedData,
    version: status.version,
    etcdVersion: status.etcdVersion,
    endpoint: status.endpoints?.client,
    volumeSize: status.volumeSize,
    tls: status.tls,
    authentication: status.auth?.enabled,
    lastBackup: status.lastBackup,
    nextBackupAt: nextBackups?.toSorted()[0],
    archive: inputs.schedules?.find((schedule) => schedule.status?.archive)?.status?.archive,
    policy: policy && { status: policy.status, reason: policy.reason, message: policy.message },
    members,
    problems,
    risks: status.risks ?? [],
    warnings: inputs.scrapes.failures,
  };
}

/** Returns the rows of `status.members`. A stale status gets a row for each pod that it does not know. */
function memberRows({ cluster, pods = [] }: StatusInputs, isStale: boolean): readonly MemberStatus[] {
  const rows = cluster.status?.members ?? [];
  const unlisted = pods.filter(({ metadata }) => isStale && !rows.some(({ name }) => name === metadata.name));
  return [...rows, ...unlisted.map(({ metadata: { name } }) => ({ name, phase: "Waiting", healthy: false }) as const)];
}

function memberSummary(inputs: StatusInputs, member: MemberStatus, isStale: boolean): MemberSummary {
  const { name, phase } = member;
  const current = inputs.pods && currentHealth(name, inputs.pods, inputs.scrapes);
  const metrics = inputs.scrapes.texts.get(name);
  const isUnrecorded = isStale || member.healthUnknown === true;
  const isReady = current === undefined || current.state === "Healthy" || current.state === "Unreachable";
  const healthUnknown = member.healthUnknown === true && metrics === undefined && isReady;
  const healthy = isUnrecorded ? current?.state === "Healthy" && !healthUnknown : member.healthy;
  const role = current?.role ?? (isUnrecorded ? undefined : member.role);
  const pod = inputs.pods?.find(({ metadata }) => metadata.name === name);
  return {
    name,
    role,
    phase,
    healthy,
    healthUnknown,
    current: current?.state,
    node: pod?.spec?.nodeName,
    progress: isStale ? undefined : member.progress,
    lagEntries: isStale && metrics === undefined ? undefined : memberLag(inputs, { ...member, ...(role && { role }) }),
    keys: metricValue(metrics, "etcd_debugging_mvcc_keys_total"),
    dbSizeBytes: metricValue(metrics, "etcd_mvcc_db_total_size_in_bytes") ?? member.dbSizeBytes,
    dbSizeInUseBytes: metricValue(metrics, "etcd_mvcc_db_total_size_in_use_in_bytes") ?? member.dbSizeInUseBytes,
    quotaBytes: metricValue(metrics, "etcd_server_quota_backend_bytes") ?? quotaFromCommand(containerCommands(pod)),
  };
}

/**
 * Returns the number of committed entries that a member has not applied. Only values from the same moment can be
 * compared, so the status is used only if no member's metrics were read.
 */
function memberLag({ scrapes, cluster }: StatusInputs, { name, raftIndex, role }: MemberStatus): number | undefined {
  const hasMetrics = scrapes.texts.size > 0;
  const applied = hasMetrics ? metricValue(scrapes.texts.get(name), "etcd_server_proposals_applied_total") : raftIndex;
  // The members are scraped at slightly different times, so the leader could appear to lag. No member is ahead of the
  // leader, so its lag is reported as 0.
  if (role === "Leader") return applied === undefined ? undefined : 0;
  const committed = hasMetrics
    ? [...scrapes.texts.values()].map((metrics) => metricValue(metrics, "etcd_server_proposals_committed_total") ?? 0)
    : (cluster.status?.members ?? []).map((member) => member.raftIndex ?? 0);
  return applied === undefined ? undefined : Math.max(applied, ...committed) - applied;
}
