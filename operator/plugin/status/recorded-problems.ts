import type { ClusterConditionType } from "../../types/cluster/cluster-condition-types.ts";
import { CLUSTER_REASONS, type ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { runbookSuffix } from "../../types/cluster/runbook.ts";
import { findCondition, isTrue, type Condition } from "../../types/condition.ts";
import { kubectl, type Target } from "./next-command.ts";
import type { Problem, Severity } from "./problem.ts";
import { reasonAdvice, runbookAdvice } from "./reason-advice.ts";

/** The conditions that are a problem while they have this status. Among equally severe ones, the first is the worst. */
const PROBLEM_CONDITIONS: readonly (readonly [ClusterConditionType, Condition["status"], Severity])[] = [
  ["Available", "False", "Critical"],
  ["RecoveryPossible", "True", "Critical"],
  ["RecoveryPossible", "Unknown", "Critical"],
  ["Available", "Unknown", "Unknown"],
  ["DataDamaged", "True", "Degraded"],
  ["Degraded", "True", "Degraded"],
  ["Progressing", "False", "Degraded"],
  ["StandbyInSync", "False", "Degraded"],
  ["StandbyInSync", "Unknown", "Degraded"],
  ["FailoverPossible", "False", "Warning"],
  ["FailoverPossible", "Unknown", "Warning"],
  ["UsersMissing", "True", "Warning"],
  ["SwitchoverPossible", "False", "Warning"],
  ["SpaceLow", "True", "Warning"],
  ["VolumesKept", "True", "Warning"],
  ["PolicyApplied", "False", "Warning"],
  ["BackupReady", "False", "Warning"],
  ["MajorityColocated", "True", "Warning"],
];

/** The reasons that are a problem of this severity in any condition, whatever its status. */
const REASON_SEVERITIES: Readonly<Partial<Record<ClusterReason, Severity>>> = {
  TwoPrimaries: "Critical",
  PartnerIsPrimary: "Critical",
  NoSurvivor: "Critical",
  TakeOverHolding: "Warning",
  Paused: "Warning",
  QuotasOvercommitted: "Warning",
  HistoryUnbounded: "Warning",
  UsersUnidentified: "Warning",
};

/** The reasons that need no person, because the spec asks for them, the operator is at work, or a risk covers them. */
const NORMAL_REASONS: ReadonlySet<string> = new Set([
  "AsWanted",
  "NotFounded",
  "Hibernating",
  "Hibernated",
  "Resuming",
  "RolloutInProgress",
  "SwitchingOver",
  "Deleting",
  "VolumesGrowing",
  "NoBackupYet",
  "PolicyPending",
] satisfies ClusterReason[]);

const MESSAGE_PREFIXES: Readonly<Record<string, string>> = {
  "FailoverPossible False": "a failover would not work: ",
  "SwitchoverPossible False": "a switchover would be refused: ",
};

/** The reasons of a condition that only lists the failed members. */
const MEMBER_REASONS: ReadonlySet<string> = new Set<ClusterReason>([
  "MemberUnhealthy",
  "MemberImpaired",
  "MembersUnreachable",
  "NodeUnreachable",
  "NodeGone",
]);
/** The reasons of a condition that adds nothing to that list but its reason. */
const SUMMARY_REASONS: ReadonlySet<string> = new Set<ClusterReason>(["QuorumLost", "NoLeader", "RolloutStalled"]);
/** The reasons of a condition that describes the failed members together with a remedy of its own. */
const EXPLAINING_REASONS: ReadonlySet<string> = new Set<ClusterReason>(["NoSurvivor", "LoginRequired"]);
const SILENT_MEMBERS =
  "silent members may still run with the newest data: restore the connection, or fence the nodes that are off";

const isDamage = ({ reason }: Problem): boolean => reason === "DataDamaged";

/** Lists the problems that the operator has recorded in a cluster's conditions and members. */
export function recordedProblems(target: Target): readonly Problem[] {
  const conditions = conditionProblems(target);
  const members = conditions.some(({ reason }) => EXPLAINING_REASONS.has(reason)) ? [] : memberProblems(target);
  // A failed member is often the cause of a blocked change, but not of damage.
  return [...conditions.filter(isDamage), ...members, ...conditions.filter((problem) => !isDamage(problem))];
}

/** Lists the members that have failed. The condition DataDamaged describes the damaged ones. */
export function memberProblems(target: Target): readonly Problem[] {
  return (target.cluster.status?.members ?? []).flatMap((member) => {
    const { name, message = "" } = member;
    const reason = member.reason as ClusterReason | undefined;
    if (reason === undefined || reason === "DataDamaged" || NORMAL_REASONS.has(reason)) return [];
    const command = kubectl(target, inspectMember(target.cluster, member));
    return [{ severity: "Degraded", reason, subject: `pod/${name}`, message, remedy: runbookAdvice(reason), command }];
  });
}

function inspectMember({ metadata }: EtcdCluster, { name, phase, reason, node }: MemberStatus): string {
  if (reason === "NodeUnreachable" && node !== undefined) return `describe node ${node}`;
  if (phase === "Missing") return `describe statefulset ${metadata.name}`;
  return phase === "Unreachable" ? `describe pod ${name}` : `logs ${name} --tail=50`;
}

function conditionProblems(target: Target): readonly Problem[] {
  const { conditions = [] } = target.cluster.status ?? {};
  const listed = PROBLEM_CONDITIONS.flatMap(([type, status, severity]) => {
    const condition = findCondition(conditions, type);
    return condition?.status === status ? [{ condition, severity }] : [];
  });
  const byReason = conditions.flatMap((condition) => {
    const severity = REASON_SEVERITIES[condition.reason as ClusterReason];
    return severity ? [{ condition, severity }] : [];
  });
  const others = listed.filter(({ condition }) => !(condition.reason in REASON_SEVERITIES));
  return [...others, ...byReason].flatMap(({ condition, severity }) => {
    const { type, status } = condition;
    const reason = condition.reason as ClusterReason;
    const text = besideMembers(condition, target.cluster);
    if (text === undefined || NORMAL_REASONS.has(reason) || isConsequence(target.cluster, condition)) return [];
    // The remedy names the runbook.
    const message = (MESSAGE_PREFIXES[`${type} ${status}`] ?? "") + text.replace(runbookSuffix(reason), "");
    return [{ severity, reason, message, ...reasonAdvice(target, reason) }];
  });
}

/** Returns what a condition adds to the members that have a reason of their own, if anything. */
function besideMembers({ type, status, reason, message }: Condition, cluster: EtcdCluster): string | undefined {
  const { members = [], operation } = cluster.status ?? {};
  if (members.every((row) => row.reason === undefined)) return message;
  const summary = CLUSTER_REASONS[reason as ClusterReason];
  if (!MEMBER_REASONS.has(reason)) return SUMMARY_REASONS.has(reason) ? summary : message;
  if (type === "Available") return status === "Unknown" ? summary : message;
  if (type === "RecoveryPossible") return SILENT_MEMBERS;
  // The row of a voter that is being replaced describes its successor.
  const successor = members.find((row) => row.role === "Learner" && row.healthy && row.name === operation?.target);
  const isVoterMissing = type === "Degraded" && operation?.type === "Replace" && successor;
  return isVoterMissing ? `${successor.name} is being replaced, and does not vote yet` : undefined;
}

/** Checks whether a condition of the pair only follows from something that another condition reports. */
function isConsequence(cluster: EtcdCluster, { type }: Condition): boolean {
  const { conditions, clusterID } = cluster.status ?? {};
  const isStandby = followsPartner(cluster);
  const isJoining = isStandby && clusterID === undefined;
  const isOutOfSync = (findCondition(conditions, "StandbyInSync")?.status ?? "True") !== "True";
  const isBlocked = findCondition(conditions, "Progressing")?.reason === "StandbyBlocked";
  if (type === "StandbyInSync") return isJoining && (isBlocked || isTrue(conditions, "Progressing"));
  if (type === "FailoverPossible") return isJoining || (isOutOfSync && !isStandby);
  return type === "SwitchoverPossible" && (isOutOfSync || cluster.spec.paused || !isTrue(conditions, "Ready"));
}
