import { findCondition, isTrue, type Condition } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus, MemberStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { evenSizeWarning } from "../../../types/cluster/even-size.ts";
import { impairmentMessage } from "../../../types/cluster/fault-report.ts";
import type { EventReason } from "../../../types/event-reason.ts";
import type { Decision } from "../decision.ts";
import type { Observation } from "../observation.ts";
import { standbyWarning } from "../lifecycle/hibernation.ts";
import { growthNote } from "../space/auto-grow.ts";
import { damageMessage } from "./damage-condition.ts";

/** A Kubernetes event to record on an EtcdCluster. */
export interface ClusterEvent {
  readonly reason: EventReason;
  /** The action that the operator took, as one CamelCase word. */
  readonly action: string;
  readonly note: string;
}

/**
 * Derives Kubernetes events from the difference between the previous and the new status, and from the operation that
 * begins. `stepEvent` reports individual steps, after they have been executed.
 */
export function clusterEvents(
  observation: Observation,
  decision: Decision,
  { status: previousStatus = {} }: EtcdCluster,
  newStatus: EtcdClusterStatus,
): readonly ClusterEvent[] {
  const action = decision.step.kind;
  const events = [
    ...sizeEvents(observation, previousStatus),
    ...hibernationEvents(observation, previousStatus),
    // Without a member list, it is unknown which members have joined or left.
    ...(observation.members ? memberEvents(previousStatus, newStatus.members ?? []) : []),
    ...conditionEvents(previousStatus, newStatus),
    ...nodeEvents(previousStatus, newStatus),
    ...faultEvents(previousStatus, newStatus),
    ...tlsEvents(previousStatus, newStatus),
    ...growthEvents(observation, newStatus),
    ...decisionEvents(observation, decision, previousStatus, newStatus),
  ];
  return events.map(([reason, note]) => ({ reason, action, note }));
}

type EventEntry = readonly [reason: EventReason, note: string];

function sizeEvents({ cluster, takeOver }: Observation, previousStatus: EtcdClusterStatus): readonly EventEntry[] {
  const { desired, generation } = cluster;
  const warning = evenSizeWarning(desired);
  if (takeOver || warning === undefined || previousStatus.observedGeneration === generation) return [];
  const note = `${warning}: set spec.replicas to an odd number`;
  return [["EvenSize", note]];
}

function hibernationEvents(observation: Observation, { observedGeneration }: EtcdClusterStatus): readonly EventEntry[] {
  const warning = observedGeneration === observation.cluster.generation ? undefined : standbyWarning(observation);
  return warning === undefined ? [] : [["StandbyWithoutPrimary", warning]];
}

function nodeEvents(previousStatus: EtcdClusterStatus, newStatus: EtcdClusterStatus): readonly EventEntry[] {
  const changed = (type: string): Condition | undefined => {
    const current = findCondition(newStatus.conditions, type);
    return current?.reason === findCondition(previousStatus.conditions, type)?.reason ? undefined : current;
  };
  const [degraded, colocated] = [changed("Degraded"), changed("MajorityColocated")];
  const events: EventEntry[] = colocated ? [["MajorityColocated", colocated.message]] : [];
  if (degraded?.reason === "NodeUnreachable" || degraded?.reason === "NodeGone")
    events.push([degraded.reason, degraded.message]);
  return events;
}

/** Reports new damage and new impairments. Without a quorum every member is impaired, and QuorumLost says so. */
function faultEvents(previousStatus: EtcdClusterStatus, newStatus: EtcdClusterStatus): readonly EventEntry[] {
  const hasQuorum = isTrue(newStatus.conditions, "QuorumHealthy");
  return (newStatus.members ?? []).flatMap(({ name, damage, impairment }) => {
    const previous = previousStatus.members?.find((member) => member.name === name);
    const events: EventEntry[] = [];
    if (damage && damage.since !== previous?.damage?.since) events.push(["DataDamaged", damageMessage(name, damage)]);
    if (impairment && !previous?.impairment && hasQuorum)
      events.push(["MemberImpaired", impairmentMessage(name, impairment)]);
    return events;
  });
}

function tlsEvents(previousStatus: EtcdClusterStatus, { tls }: EtcdClusterStatus): readonly EventEntry[] {
  const { notice, authorityChange } = previousStatus.tls ?? {};
  const events: EventEntry[] = [];
  if (tls?.notice !== undefined && tls.notice !== notice) events.push(["TlsChanged", tls.notice]);
  if (tls?.authorityChange === "Introducing" && authorityChange !== "Introducing")
    events.push(["TlsChanged", "the CA is being replaced: restart the applications that read ca.crt only at startup"]);
  return events;
}

function growthEvents(observation: Observation, { autoGrowSize }: EtcdClusterStatus): readonly EventEntry[] {
  const note = growthNote(observation, autoGrowSize);
  return note === undefined ? [] : [["VolumesGrowing", note]];
}

function memberEvents(status: EtcdClusterStatus, currentMembers: readonly MemberStatus[]): readonly EventEntry[] {
  const { members: previousMembers = [], operation } = status;
  const outcome = status.partner?.role === "Standby" ? "joined the standby" : "became a voter";
  const joined = currentMembers.flatMap((member): readonly EventEntry[] => {
    const previousMember = previousMembers.find(({ name }) => name === member.name);
    if (!isVoter(member) || !isNewVoter(status, member, previousMember)) return [];
    const promotionNote = `${member.name}: member ${member.id ?? ""} ${outcome}`;
    if (previousMember?.id !== undefined && previousMember.id !== member.id && isVoter(previousMember))
      return [["MemberReplaced", `${promotionNote}, replacing ${previousMember.id}`]];
    // While the replacement is still a learner, `status.members` already shows it instead of the member that it
    // replaces.
    const isSuccessor = operation?.type === "Replace" && operation.target === member.name;
    return isSuccessor
      ? [["MemberReplaced", `${promotionNote}, replacing the member that lost its disk`]]
      : [["MemberAdded", promotionNote]];
  });
  const left = previousMembers.flatMap((member): readonly EventEntry[] => {
    if (member.id === undefined || currentMembers.some(({ id }) => id === member.id)) return [];
    // Without a quorum, an entry takes its ID from the pod's volume, and that member may have been removed long ago.
    if (member.role === undefined && (operation?.phase !== "RemoveMember" || operation.target !== member.name))
      return [];
    const successor = currentMembers.find(({ name }) => name === member.name);
    return successor?.id === undefined ? [["MemberRemoved", `${member.name}: member ${member.id} was removed`]] : [];
  });
  return [...joined, ...left];
}

/**
 * Checks whether the previous status shows that this member was not yet a voter. Entries of `status.members` have no
 * role while there is no quorum, and hibernation removes the entries, so a missing role proves nothing.
 */
function isNewVoter(
  previousStatus: EtcdClusterStatus,
  { id }: MemberStatus,
  previousMember: MemberStatus | undefined,
): boolean {
  const { operation, seeding, lineage, voters, members = [] } = previousStatus;
  if (previousMember?.role !== undefined) return previousMember.id !== id || !isVoter(previousMember);
  const hadMemberList = members.some(({ role }) => role !== undefined);
  const isPromoted = operation?.memberID === id && ["Promote", "FinishReplace"].includes(operation?.phase ?? "");
  return hadMemberList || isPromoted || ((seeding?.permit ?? lineage) !== undefined && voters === undefined);
}

function isVoter({ id, role }: MemberStatus): boolean {
  return id !== undefined && role !== undefined && role !== "Learner";
}

const CONDITION_EVENTS = [
  ["Available", "ClusterAvailable", "ClusterUnavailable"],
  ["QuorumHealthy", "QuorumRestored", "QuorumLost"],
  ["Hibernated", "Hibernated", "Resumed"],
  ["Paused", "Paused", "Unpaused"],
] as const;

/** The reasons for which a cluster stops serving on purpose. A serving cluster becomes NotFounded only by a restore. */
const PLANNED_STOP_REASONS: readonly string[] = [
  "Hibernating",
  "Hibernated",
  "Deleting",
  "RolloutInProgress",
  "NotFounded",
  "Fenced",
];

function conditionEvents(previousStatus: EtcdClusterStatus, newStatus: EtcdClusterStatus): readonly EventEntry[] {
  return CONDITION_EVENTS.flatMap(([type, whenTrue, whenFalse]): readonly EventEntry[] => {
    const previous = previousStatus.conditions?.find((condition) => condition.type === type);
    const current = newStatus.conditions?.find((condition) => condition.type === type);
    if (!current || current.status === "Unknown") return [];
    // A planned restart or a resumption that takes too long becomes an outage, although the condition's status stays the same.
    const isOverdue =
      ["RolloutInProgress", "Resuming"].includes(previous?.reason ?? "") && current.reason === "QuorumLost";
    if (current.status === previous?.status && !isOverdue) return [];
    if (current.status === "True") {
      // Report QuorumRestored only if the quorum was lost, not when it first forms.
      return type === "QuorumHealthy" && previous?.reason !== "QuorumLost" ? [] : [[whenTrue, current.message]];
    }
    if (current.reason === "PartnerUnreachable" || current.reason === "PartnerDiverged") return [];
    return !previous || PLANNED_STOP_REASONS.includes(current.reason) ? [] : [[whenFalse, current.message]];
  });
}

const START_EVENTS: Readonly<Partial<Record<string, EventReason>>> = {
  ScaleUp: "ScalingUp",
  ScaleDown: "ScalingDown",
  Renew: "RenewalStarted",
  Rollout: "RolloutStarted",
  Delete: "DeletionStarted",
};

/** The reasons that emit one event whenever a condition changes to them. */
const PROBLEM_REASONS = [
  "LoginRequired",
  "BootstrapInterrupted",
  "AdoptionBlocked",
  "Recovering",
  "RecoveryBlocked",
  "RestoreFailed",
  "RolloutStalled",
  "RenewalBlocked",
  "ExpansionStalled",
  "ForeignVolume",
  "ForeignMember",
  "ClusterIDMismatch",
  "LearnerStuck",
  "MemberUnhealthy",
  "MembersUnreachable",
  "FinalBackupFailed",
] as const satisfies readonly EventReason[];

/** The reasons that a cluster can have when a rollout has ended with healthy members. */
const REASONS_AFTER_ROLLOUT: readonly Decision["reason"][] = ["AsWanted", "ExpandingVolumes", "ExpansionStalled"];

function decisionEvents(
  { pods }: Observation,
  { reason, message, operation }: Decision,
  previousStatus: EtcdClusterStatus,
  newStatus: EtcdClusterStatus,
): readonly EventEntry[] {
  const events: EventEntry[] = [];
  const startEvent =
    operation && previousStatus.operation?.type !== operation.type ? START_EVENTS[operation.type] : undefined;
  if (startEvent) events.push([startEvent, message]);
  const problem = PROBLEM_REASONS.find((candidate) => candidate === reason);
  if (problem && isNewReason(problem, previousStatus, newStatus)) events.push([problem, message]);
  const isRolledOut = REASONS_AFTER_ROLLOUT.includes(reason) && pods.every(({ upToDate }) => upToDate);
  if (previousStatus.operation?.type === "Rollout" && operation === undefined && isRolledOut)
    events.push(["RolloutCompleted", "all pods run the current pod template"]);
  return events;
}

/**
 * Checks whether a condition has just changed to this reason. While a step is refused, `Progressing` reports the
 * refusal, and the problem appears in `Degraded` instead.
 */
function isNewReason(reason: EventReason, previousStatus: EtcdClusterStatus, newStatus: EtcdClusterStatus): boolean {
  const conditionType = ["Progressing", "Degraded"].find(
    (type) => findCondition(newStatus.conditions, type)?.reason === reason,
  );
  return conditionType !== undefined && findCondition(previousStatus.conditions, conditionType)?.reason !== reason;
}
