import { findCondition, type Condition } from "../../types/condition.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { ClusterConditionType } from "../../types/cluster/cluster-condition-types.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import { RUNBOOKS, runbookSuffix } from "../../types/cluster/runbook.ts";
import { evenSizeWarning } from "../../types/cluster/even-size.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import { relativeTime } from "../output.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";

const EXPIRY_WARNING_MS = 30 * 86_400_000;

/** Something that needs the user's attention. */
export interface Problem {
  readonly reason: string;
  readonly message: string;
  /** Undefined if the message already includes the remedy. */
  readonly remedy: string | undefined;
}

/** The conditions that indicate a problem when they have this status, the most severe first. */
const PROBLEM_CONDITIONS: readonly (readonly [ClusterConditionType, Condition["status"]])[] = [
  ["Available", "False"],
  ["DataDamaged", "True"],
  ["RecoveryPossible", "True"],
  ["RecoveryPossible", "Unknown"],
  ["Degraded", "True"],
  ["Progressing", "False"],
  ["StandbyInSync", "False"],
  ["StandbyInSync", "Unknown"],
  ["FailoverPossible", "False"],
  ["SwitchoverPossible", "False"],
  ["SpaceLow", "True"],
  ["VolumesKept", "True"],
  ["PolicyApplied", "False"],
  ["BackupReady", "False"],
  ["MajorityColocated", "True"],
  ["Paused", "True"],
];
const MESSAGE_PREFIXES: Readonly<Partial<Record<ClusterConditionType, string>>> = {
  FailoverPossible: "a failover would not work: ",
  SwitchoverPossible: "a switchover would be refused: ",
};
/**
 * The condition reasons that are not reported, because they are normal or because `status.risks` covers them.
 * `AsWanted` means that the cluster matches its spec, and `NotFounded` means that it is not bootstrapped yet.
 */
const IGNORED_REASONS = new Set([
  "AsWanted",
  "Hibernated",
  "NotFounded",
  "VolumesGrowing",
  "NoBackupYet",
  "PolicyPending",
]);

/** Lists a cluster's problems and their remedies. With a `stale` status, the conditions are marked as old. */
export function findProblems(
  cluster: EtcdCluster,
  schedules: readonly EtcdBackupSchedule[] | undefined,
  nowMs: number,
  stale: Problem | undefined,
): readonly Problem[] {
  const prefix = stale ? "as last recorded, " : "";
  const allProblems = [
    ...(stale ? [stale] : []),
    ...operatorProblems(cluster),
    ...recordedProblems(cluster).map((problem) => ({ ...problem, message: prefix + problem.message })),
    ...certificateProblems(cluster, nowMs),
    ...(schedules ? backupProblems(cluster, schedules) : []),
    ...sizeProblems(cluster),
  ];
  return allProblems.filter(
    ({ reason }, index) => allProblems.findIndex((problem) => problem.reason === reason) === index,
  );
}

function operatorProblems({ metadata, status }: EtcdCluster): readonly Problem[] {
  if (status?.observedGeneration === metadata.generation) return [];
  const remedy = `If this lasts, check that the operator is running and watches the namespace ${metadata.namespace}.`;
  return [{ reason: "NotObserved", message: "the operator has not seen the current spec", remedy }];
}

/** Beside a partner that is the primary, no remedy may lead to a recovery or a restore. */
function recordedProblems(cluster: EtcdCluster): readonly Problem[] {
  const problems = conditionProblems(cluster);
  const reason = "PartnerIsPrimary" satisfies ClusterReason;
  const conditions = cluster.status?.conditions;
  const guard = conditions?.find((condition) => condition.reason === reason);
  // Its message has the remedies, of which the end of the pause is only one.
  if (!guard && problems.some((problem) => problem.reason === "Fenced"))
    return problems.filter((problem) => problem.reason !== "Paused");
  if (!guard || findCondition(conditions, "Available")?.status === "True") return problems;
  const message = guard.message.replaceAll(runbookSuffix(reason), "");
  return [
    { reason, message, remedy: `Follow docs/runbooks/${String(RUNBOOKS[reason])}.` },
    ...problems.filter((problem) => !["QuorumLost", "PartnerUnreachable", "Paused"].includes(problem.reason)),
  ];
}

function conditionProblems(cluster: EtcdCluster): readonly Problem[] {
  const { status } = cluster;
  return PROBLEM_CONDITIONS.flatMap(([type, problemStatus]) => {
    const condition = findCondition(status?.conditions, type);
    if (condition?.status !== problemStatus || IGNORED_REASONS.has(condition.reason)) return [];
    const reason = condition.reason as ClusterReason;
    // Degraded names the same members, and may have a more specific reason.
    if (type === "Progressing" && reason === "MemberUnhealthy" && hasSpecificCause(status?.conditions)) return [];
    // A rolling update only postpones a switchover.
    if (type === "SwitchoverPossible" && reason !== "SwitchoverBlocked") return [];
    const runbook = RUNBOOKS[reason];
    const remedies: Readonly<Record<string, string>> = {
      SurvivorFound: recoveryAdvice(cluster),
      Paused: "Set spec.paused to false.",
    };
    const remedy = remedies[reason] ?? (runbook && `Follow docs/runbooks/${runbook}.`);
    const prefix = MESSAGE_PREFIXES[type] ?? "";
    return [{ reason, message: prefix + condition.message.replaceAll(runbookSuffix(reason), ""), remedy }];
  });
}

function recoveryAdvice(cluster: EtcdCluster): string {
  const { name, namespace } = cluster.metadata;
  if (followsPartner(cluster))
    return `If the primary cannot return in time, run "kubectl kvorum failover ${name} -n ${namespace}", as in docs/operator/failover.md.`;
  const advice = `If the other members cannot return, run "kubectl kvorum recover ${name} -n ${namespace}".`;
  return [unseenPartner(cluster) ?? [], advice].flat().join(" ");
}

function hasSpecificCause(conditions: readonly Condition[] | undefined): boolean {
  const reason = findCondition(conditions, "Degraded")?.reason;
  return ["NodeUnreachable", "NodeGone", "MemberImpaired", "DataDamaged", "MembersUnreachable"].includes(reason ?? "");
}

function certificateProblems({ spec, status }: EtcdCluster, nowMs: number): readonly Problem[] {
  const expiresAt = status?.tls?.expiresAt;
  if (expiresAt === undefined || Date.parse(expiresAt) - nowMs > EXPIRY_WARNING_MS) return [];
  const verb = Date.parse(expiresAt) > nowMs ? "expires" : "expired";
  const remedy =
    spec.tls?.secrets || spec.tls?.authoritySecretRef || spec.tls?.issuerRef
      ? "Renew the certificates or the CA that spec.tls names."
      : "The operator should have renewed it: check that it is running, and that the cluster is not paused.";
  return [
    { reason: "CertificateExpiring", message: `a certificate ${verb} ${relativeTime(expiresAt, nowMs)}`, remedy },
  ];
}

function backupProblems({ metadata }: EtcdCluster, schedules: readonly EtcdBackupSchedule[]): readonly Problem[] {
  const active = schedules.filter(({ spec }) => !spec.suspend);
  return active.flatMap((schedule) => {
    const remedy = `See "kubectl describe etcdbackupschedule ${schedule.metadata.name} -n ${metadata.namespace}".`;
    return (schedule.status?.conditions ?? [])
      .filter(({ status, reason }) => status === "False" && !IGNORED_REASONS.has(reason))
      .map(({ reason, message }) => ({ reason, message, remedy }));
  });
}

/**
 * Reports an even number of members, except during a takeover, in which this cluster's members replace those of a
 * running etcd. A takeover needs more members than that etcd has, which usually makes the number even.
 */
function sizeProblems({ spec: { replicas }, status }: EtcdCluster): readonly Problem[] {
  const message = evenSizeWarning(replicas);
  if (message === undefined || isTakingOver(status)) return [];
  return [{ reason: "EvenSize", message, remedy: "Set spec.replicas to an odd number." }];
}
