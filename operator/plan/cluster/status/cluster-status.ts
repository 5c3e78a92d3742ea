import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { setCondition, timestamp, type Condition, type ConditionUpdate } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ClusterOperation, EtcdClusterStatus, MemberStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { clientUrl, hostUrl, memberSelector, podName, formatLabelSelector } from "../../../types/names.ts";
import { runbookSuffix } from "../../../types/cluster/runbook.ts";
import { truncateMessage } from "../../backup/status-message.ts";
import type { BackupReadiness } from "../../backup/backup-readiness.ts";
import { clusterConditions } from "./cluster-conditions.ts";
import { sortVersions } from "../../../types/version-order.ts";
import type { Decision } from "../decision.ts";
import { currentLeader } from "../member-pod.ts";
import { damageCondition } from "./damage-condition.ts";
import { memberTable, withPreviousStats } from "./member-table.ts";
import type { ObservedTls, Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { voters } from "../quorum.ts";
import { autoGrowSize, smallestClaimSize } from "../space/auto-grow.ts";
import { spaceCondition } from "../space/space-condition.ts";
import { placementCondition } from "./placement-condition.ts";
import { policyCondition } from "./policy-condition.ts";
import { quorumLostAt, withSurvivors } from "../lifecycle/recovery-possible.ts";
import { keptCondition } from "./kept-condition.ts";
import { memberPods, oldCopy } from "../storage/kept-copies.ts";
import { partnerConditions, partnerStatus } from "../partner/partner-status.ts";
import { runningProcesses } from "../running-processes.ts";
import { seedingStatus } from "./seeding-status.ts";

/** The conditions that a cluster has only while they apply to it. */
const OPTIONAL_CONDITIONS: readonly string[] = [
  "PolicyApplied",
  "MajorityColocated",
  "DataDamaged",
  "VolumesKept",
  "StandbyInSync",
  "SwitchoverPossible",
  "FailoverPossible",
  "UsersMissing",
];

/** The inputs of `clusterStatus` that are not part of the observation. */
export interface StatusOptions {
  /** Whether to refresh database sizes and Raft indexes. They change constantly, and each refresh costs a write. */
  readonly shouldRefreshStats: boolean;
  readonly backups: BackupReadiness;
}

/**
 * Computes the status of an EtcdCluster, apart from its settings and risks. The status includes the
 * decision's operation, so that the operation is recorded before the step begins. Fields that earlier steps recorded,
 * such as `clusterID`, are carried over unchanged.
 */
export function clusterStatus(
  observation: Observation,
  decision: Decision,
  cluster: EtcdCluster,
  { shouldRefreshStats, backups }: StatusOptions,
): EtcdClusterStatus {
  const { pods, members, cluster: desired } = observation;
  const { status: previousStatus = {}, metadata } = cluster;
  const {
    operation: _operation,
    quorumLostAt: _lost,
    volumeSize: _size,
    oldCopyUID,
    auth: previousAuth,
    authFromStandby: _authFromStandby,
    partner: previousPartner,
    seeding: _seeding,
    deletedUsers,
    ...preserved
  } = previousStatus;
  const isAuthOn = desired.auth && (desired.auth.isEnabled ?? previousAuth?.enabled);
  const leader = currentLeader(observation);
  const currentMemberStatuses = memberTable(observation, previousStatus.members);
  const memberStatuses = shouldRefreshStats
    ? currentMemberStatuses
    : withPreviousStats(currentMemberStatuses, previousStatus.members);
  const volumeSize = smallestClaimSize(observation.claims, ({ capacity }) => capacity);
  const grownSize = autoGrowSize(observation);
  const lostAt = quorumLostAt(observation);
  const seeding = seedingStatus(observation, decision);
  const partner = partnerStatus(observation, previousPartner, shouldRefreshStats);
  return {
    ...preserved,
    observedGeneration: desired.generation,
    replicas: memberPods(observation).length,
    readyReplicas: pods.filter(({ ready }) => ready).length,
    selector: formatLabelSelector(memberSelector(metadata.name)),
    // Without a quorum the member list is unknown, so the previous values stay.
    ...(members && {
      voters: voters(observation).length,
      learners: members.filter(({ isLearner }) => isLearner).length,
    }),
    ...((members !== undefined || previousStatus.leader !== undefined) && {
      leader: leader?.ordinal === undefined ? "" : podName(metadata.name, leader.ordinal),
    }),
    ...(previousStatus.takeOver &&
      decision.takeOverPhase && { takeOver: { ...previousStatus.takeOver, phase: decision.takeOverPhase } }),
    ...(partner && { partner }),
    ...(seeding && { seeding }),
    ...(oldCopyUID !== undefined && (oldCopy(observation) || observation.replacement) && { oldCopyUID }),
    ...(lostAt !== undefined && { quorumLostAt: lostAt }),
    ...(volumeSize !== undefined && { volumeSize }),
    ...(grownSize !== undefined && { autoGrowSize: grownSize }),
    ...runningVersions(observation),
    ...(desired.pinnedImage && { pinnedImage: desired.pinnedImage }),
    endpoints: endpointsStatus(cluster, desired),
    tls: {
      ...tlsStatus(desired.tls),
      ...plaintextConnections(observation, shouldRefreshStats ? undefined : previousStatus.tls?.plainConnections),
    },
    ...(isAuthOn !== undefined && { auth: { enabled: isAuthOn } }),
    ...(desired.auth?.isFromStandby && { authFromStandby: true }),
    // The other site may create these users again.
    ...(deletedUsers && partner?.role !== "Standby" && { deletedUsers }),
    members: withSurvivors(memberStatuses, observation, decision),
    ...highestRevision(previousStatus, memberStatuses),
    ...(backups.lastBackup && { lastBackup: backups.lastBackup }),
    ...(decision.operation && { operation: operationStatus(decision.operation) }),
    conditions: updatedConditions(observation, decision, backups, previousStatus.conditions),
  };
}

function updatedConditions(
  observation: Observation,
  decision: Decision,
  backups: BackupReadiness,
  previous: readonly Condition[] = [],
): readonly Condition[] {
  const optional = [
    ...policyCondition(observation, previous),
    ...placementCondition(observation, previous),
    ...damageCondition(observation),
    ...keptCondition(observation),
    ...partnerConditions(observation, decision),
  ];
  const isObsolete = ({ type }: Condition): boolean =>
    OPTIONAL_CONDITIONS.includes(type) && !optional.some((update) => update.type === type);
  return [
    ...clusterConditions(observation, decision),
    backups.condition,
    ...spaceCondition(observation, previous),
    ...optional,
  ]
    .map(withRunbook)
    .reduce<readonly Condition[]>(
      (conditions, update) => setCondition(conditions, update, observation.cluster.generation, observation.nowMs),
      previous.filter((condition) => !isObsolete(condition)),
    );
}

/** Returns the oldest Kvorum and etcd versions of the running members, and their newest storage version. */
function runningVersions({ pods }: Observation): Pick<EtcdClusterStatus, "version" | "etcdVersion" | "storageVersion"> {
  const runningMembers = runningProcesses(pods);
  const [version] = sortVersions(runningMembers.map((item) => item.version).filter((item) => item !== ""));
  const [etcdVersion] = sortVersions(runningMembers.map((member) => member.etcdVersion));
  const storageVersion = sortVersions(runningMembers.flatMap((member) => member.storageVersion ?? [])).at(-1);
  return {
    ...(version !== undefined && { version }),
    ...(etcdVersion !== undefined && { etcdVersion }),
    ...(storageVersion !== undefined && { storageVersion }),
  };
}

/**
 * Returns the highest revision seen on any member. It is stored separately, because entries of `status.members`
 * disappear with their pods. It changes only when such an entry does, so it causes no extra status write.
 */
function highestRevision(
  previousStatus: EtcdClusterStatus,
  memberStatuses: readonly MemberStatus[],
): Pick<EtcdClusterStatus, "highestRevision"> {
  const revisions = [...(previousStatus.members ?? []), ...memberStatuses].map(({ revision = 0 }) => revision);
  const highest = Math.max(previousStatus.highestRevision ?? 0, ...revisions);
  return highest > 0 ? { highestRevision: highest } : {};
}

/**
 * Truncates the message, and appends the path of the reason's runbook. A message that is too long would make the API
 * server reject the status.
 */
function withRunbook(update: ConditionUpdate & { readonly reason: ClusterReason }): ConditionUpdate {
  return { ...update, message: truncateMessage(update.message) + runbookSuffix(update.reason) };
}

function endpointsStatus(
  { metadata }: EtcdCluster,
  { tls, outside = [] }: Observation["cluster"],
): NonNullable<EtcdClusterStatus["endpoints"]> {
  const hasTls = tls.mode === "Required";
  const external = outside.map(({ host, port }) => hostUrl(host, port, hasTls));
  return { client: clientUrl(metadata, hasTls), ...(external.length > 0 && { external: external.join(",") }) };
}

/**
 * Counts the members' plaintext client connections while TLS is Optional. `previousCount` is reused if it is positive,
 * which saves a write. A previous zero is never reused, because it could hide a client.
 */
function plaintextConnections(observation: Observation, previousCount = 0): { readonly plainConnections?: number } {
  const pods = memberPods(observation);
  const counts = pods.flatMap(({ process }) => (process.kind === "Running" ? (process.plainConnections ?? []) : []));
  if (observation.cluster.tls.mode !== "Optional" || pods.length === 0 || counts.length < pods.length) return {};
  return { plainConnections: previousCount > 0 ? previousCount : counts.reduce((sum, count) => sum + count, 0) };
}

function tlsStatus({
  mode,
  renewalMs,
  expiryMs,
  authorityChange,
  notice,
}: ObservedTls): NonNullable<EtcdClusterStatus["tls"]> {
  return {
    mode,
    ...(renewalMs !== undefined && { renewalAt: timestamp(renewalMs) }),
    ...(expiryMs !== undefined && { expiresAt: timestamp(expiryMs) }),
    ...(authorityChange && { authorityChange }),
    ...(notice !== undefined && { notice }),
  };
}

function operationStatus({ type, phase, target, memberId, podUid, startedMs, attempt }: Operation): ClusterOperation {
  return {
    type,
    phase,
    target,
    ...(memberId !== undefined && { memberID: memberId }),
    ...(podUid !== undefined && { podUid }),
    startedAt: timestamp(startedMs),
    attempt,
  };
}
