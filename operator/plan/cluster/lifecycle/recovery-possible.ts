import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { timestamp, type ConditionUpdate } from "../../../types/condition.ts";
import type { MemberStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { hasOwnCorruptAlarm } from "../../../types/cluster/corrupt-alarm.ts";
import type { Decision } from "../decision.ts";
import { memberDamage } from "../member-damage.ts";
import { unhealthyPodMessage, hasFreshVolume, ordinalsWithoutPod } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { plannedStop } from "../planned-stop.ts";
import { hasServingQuorum, mayHaveQuorum } from "../quorum.ts";
import { unconfirmedQuorum } from "../unconfirmed-quorum.ts";
import { type Survivor, majoritySurvives, runningMembers, survivors } from "./survivors.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";
import { fenceMessage } from "../partner/fence.ts";
import { promotableCopies, promotionObstacle } from "../partner/promote-volume.ts";
import { blindSpot, secondPrimaryMessage } from "../partner/second-primary.ts";
import { hasDiverged, isHistoryUnknown, partnerProblem, partnerRunning } from "../partner/site-members.ts";
import { failingPods } from "../status/failing-pods.ts";
import { deleteDiskCommand } from "../volume-problem.ts";
import { membersToGiveUp } from "../seeding/newer-data.ts";
import { memberPods, memberReplicas } from "../storage/kept-copies.ts";
import { copyRemark, replacedDataAdvice } from "../storage/saved-copies.ts";
import { areMembersResuming } from "../membership/quorum-lost.ts";
import { seedOrdinal } from "../seeding/seed.ts";

type Update = ConditionUpdate<"RecoveryPossible"> & { readonly reason: ClusterReason };

const type = "RecoveryPossible";

/**
 * Computes `status.quorumLostAt`. The timestamp identifies one outage, which lasts until the operator or the
 * kubelets see the members serve.
 */
export function quorumLostAt(observation: Observation): string | undefined {
  const { recorded, cluster, nowMs } = observation;
  if (mayHaveQuorum(observation) || plannedStop(observation) || isOvertaken(observation)) return undefined;
  // A new timestamp cancels a refused request. It would otherwise proceed as soon as the partner is out of sight.
  if (isRefused(observation)) return timestamp(nowMs);
  const isLost = recorded.clusterId !== undefined && cluster.desired > 0 && !areMembersResuming(observation);
  return recorded.quorumLostAt ?? (isLost ? timestamp(nowMs) : undefined);
}

function isRefused(observation: Observation): boolean {
  const { recovery, replacement } = observation;
  return recovery?.isCurrent === true && !replacement && secondPrimaryMessage(observation) !== undefined;
}

/**
 * Checks whether the partner serves as the primary before a recovery has started its member. That cancels the recovery. If it
 * only waited, it would continue unattended at the next cut of the link.
 */
function isOvertaken(observation: Observation): boolean {
  const { wayBack, permit } = observation.replacement ?? {};
  return wayBack !== undefined && !permit?.started && secondPrimaryMessage(observation) !== undefined;
}

/**
 * Computes the RecoveryPossible condition. After a loss of quorum, it tells the user which members the cluster could be
 * rebuilt from, which revisions would be lost, and what to write in `spec.recovery`.
 */
export function recoveryPossible(observation: Observation, decision: Decision): Update {
  const lostAt = quorumLostAt(observation);
  if (lostAt !== undefined && observation.replacement)
    return { type, status: "False", reason: "RestoringVolume", message: rebuildMessage(observation) };
  const refusal = secondPrimaryMessage(observation);
  const fence = fenceMessage(observation);
  if (refusal !== undefined && (lostAt !== undefined || fence !== undefined || decision.reason === "PartnerIsPrimary"))
    return { type, status: "False", reason: "PartnerIsPrimary", message: refusal };
  if (fence !== undefined) return { type, status: "False", reason: "Fenced", message: fence };
  if (lostAt === undefined) return notNeeded(observation);
  const all = survivors(observation);
  const [best] = all;
  const unknown = silentMembers(observation, all.length);
  if (unknown && !majoritySurvives(observation)) return unknown;
  if (!best) return withoutSurvivor(observation, lostAt);
  if (majoritySurvives(observation)) {
    const message = `${all.map(({ name }) => name).join(", ")} are running: the quorum returns without data loss once they can reach each other`;
    return { type, status: "False", reason: "QuorumLost", message };
  }
  const { insteadOf, needsStore } = requestFor(observation, best);
  const store = needsStore ? ", storeRef: {name: STORE}" : "";
  const givenUp = insteadOf === undefined ? "" : `insteadOf: "${insteadOf}", `;
  // A stopped member's volume may be newer, so a recovery through a store names a member only if it must.
  const needsName = dependsOnPartner(observation) || hasDiverged(observation) || hasOwnCorruptAlarm(best.process);
  const member = needsName ? `member: ${best.name}, ` : "";
  const sentences = [
    ...all.map((survivor) => describeSurvivor(observation, survivor, lostAt)),
    ...newerPartner(observation, best.process.revision),
    ...silentStandbyMembers(observation),
    ...blindSpot(observation),
    ...(observation.recovery?.isCurrent === false ? ["spec.recovery refers to a different outage and is ignored"] : []),
    `If ${dependsOnPartner(observation) ? "the primary is lost and fenced" : "the other members cannot return"}, set spec.recovery: {${member}${givenUp}quorumLostAt: "${lostAt}"${store}}`,
  ];
  return { type, status: "True", reason: "SurvivorFound", message: sentences.join(". ") };
}

function rebuildMessage(observation: Observation): string {
  const seed = seedOrdinal(observation);
  const advice = `if the volume of its first member is lost, run ${deleteDiskCommand(observation, seed)}`;
  return `the cluster is being rebuilt${failingPods(observation).includes(seed) ? `; ${advice}` : ""}`;
}

/** Returns what a request must say besides this member's name, so that the operator accepts it. */
function requestFor(observation: Observation, survivor: Survivor): { insteadOf?: string; needsStore?: true } {
  const isInPlace = promotionObstacle(observation, survivor) === undefined;
  const newer = membersToGiveUp(observation, { member: survivor.name, isInPlace }, survivor).map(({ name }) => name);
  return { ...(newer.length > 0 && { insteadOf: newer.join(",") }), ...(!isInPlace && { needsStore: true }) };
}

function withoutSurvivor(observation: Observation, lostAt: string): Update {
  const [newer] = newerPartner(observation, -1);
  const copies = newer === undefined ? promotableCopies(observation) : [];
  if (!copies[0]) {
    const message = newer ?? [noSurvivorMessage(observation), ...blindSpot(observation)].join(". ");
    return { type, status: "False", reason: "NoSurvivor", message };
  }
  const advice = `If the members' volumes cannot return, set spec.recovery: {member: ${copies[0].name}, quorumLostAt: "${lostAt}"}`;
  const sentences = [
    ...copies.map((copy) => describeCopy(observation, copy)),
    newerBackup(observation),
    ...blindSpot(observation),
    advice,
  ];
  return { type, status: "True", reason: "SurvivorFound", message: sentences.join(". ") };
}

function describeCopy(observation: Observation, { name, ordinal }: Pod): string {
  return `${name} has a kept copy of earlier data${copyRemark(observation, ordinal)}; all later revisions would be lost`;
}

function newerBackup(observation: Observation): string {
  const advice = replacedDataAdvice(observation);
  return advice === undefined
    ? "If a backup is newer, restore it in place instead"
    : `A copy may lack writes. ${advice}`;
}

/** Returns a sentence about the other site, if that has more data than this one. */
function newerPartner(observation: Observation, ownRevision: number): readonly string[] {
  const revision = Math.max(...partnerRunning(observation).map((member) => member.revision));
  if (!observation.partner || revision <= ownRevision) return [];
  return [
    `The partner ${observation.partner.name} has revision ${String(revision)}, so recover or fail over there instead`,
  ];
}

/** Returns a sentence about the members of a standby that a failover would leave behind without a comparison. */
function silentStandbyMembers(observation: Observation): readonly string[] {
  const silent = dependsOnPartner(observation)
    ? memberPods(observation).filter(({ process }) => process.kind === "Unreachable")
    : [];
  return silent.length === 0
    ? []
    : [
        `${silent.map(({ name }) => name).join(", ")} may have later writes, but the operator gets no response, so a failover without a store keeps their volumes`,
      ];
}

function notNeeded(observation: Observation): Update {
  if (hasDiverged(observation))
    return { type, status: "False", reason: "PartnerDiverged", message: partnerProblem(observation) };
  if (hasServingQuorum(observation) || unconfirmedQuorum(observation)?.reason !== "MembersUnreachable") {
    const message = isHistoryUnknown(observation)
      ? "the operator sees no loss of quorum, but it is unknown whether one site has writes that the other lacks"
      : "no recovery is needed";
    return { type, status: "False", reason: "QuorumHealthy", message };
  }
  const message = "the operator cannot reach the members, but a majority of their pods is ready";
  return { type, status: "False", reason: "MembersUnreachable", message };
}

/** Withholds the advice to recover or restore while silent members may complete the quorum, or hold the only data. */
function silentMembers(observation: Observation, survivorCount: number): Update | undefined {
  const pods = memberPods(observation);
  // The members of a standby cannot complete a quorum.
  if (dependsOnPartner(observation) && survivorCount > 0) return undefined;
  const silent = pods.filter(mayBeRunning);
  const size = observation.recorded.voters ?? memberReplicas(observation) ?? pods.length;
  if (silent.length === 0 || (survivorCount > 0 && survivorCount + silent.length <= size / 2)) return undefined;
  const message = [
    `${silent.map(({ name }) => name).join(", ")} may still run with the newest data: restore the connection, or fence the nodes that are off`,
    ...silent.map(({ ordinal }) => unhealthyPodMessage(observation, ordinal)),
  ].join("; ");
  const isNodeSilent = silent.some(({ node }) => node?.state === "Unreachable");
  return { type, status: "Unknown", reason: isNodeSilent ? "NodeUnreachable" : "MembersUnreachable", message };
}

/** Checks whether a pod is silent, although its container was running when its kubelet last reported. */
function mayBeRunning({ process, problem, node, terminating, unresponsiveSinceMs }: Pod): boolean {
  if (process.kind !== "Unreachable" || problem !== undefined || node?.state === "Gone") return false;
  return node?.state === "Unreachable" || (unresponsiveSinceMs !== undefined && !terminating);
}

/** Adds `survivor` to the rows of the members that the cluster can be rebuilt from. */
export function withSurvivors(
  rows: readonly MemberStatus[],
  observation: Observation,
  decision: Decision,
): readonly MemberStatus[] {
  const lostAt = quorumLostAt(observation);
  if (lostAt === undefined || recoveryPossible(observation, decision).status !== "True") return rows;
  const ranked = [
    ...survivors(observation).map((pod) => ({
      name: pod.name,
      message: describeSurvivor(observation, pod, lostAt),
      ...requestFor(observation, pod),
    })),
    ...promotableCopies(observation).map((pod) => ({
      name: pod.name,
      message: `${describeCopy(observation, pod)}. ${newerBackup(observation)}`,
    })),
  ];
  const byName = new Map(ranked.map(({ name, ...survivor }, index) => [name, { rank: index + 1, ...survivor }]));
  return rows.map((row) => {
    const survivor = byName.get(row.name);
    return survivor ? { ...row, survivor } : row;
  });
}

function noSurvivorMessage(observation: Observation): string {
  const ordinals = observation.pods.filter((pod) => !hasFreshVolume(pod)).map(({ ordinal }) => ordinal);
  const problems = [...ordinals, ...ordinalsWithoutPod(observation)].map((ordinal) =>
    unhealthyPodMessage(observation, ordinal),
  );
  if (problems.length > 0)
    return `no member has reported its data yet. The data may still exist: ${problems.join("; ")}`;
  const advice = replacedDataAdvice(observation);
  return `no volume holds member data: restore a backup in place${advice === undefined ? "" : `. ${advice}`}`;
}

/**
 * Describes a surviving voter and the revisions that it lacks. The status records revisions once a minute, so the
 * reported loss is a lower bound. Each entry beyond the commit index may add one revision.
 */
function describeSurvivor(observation: Observation, { name, ordinal, process }: Survivor, lostAt: string): string {
  const { members = [] } = observation.recorded;
  const known = [
    ...members,
    ...partnerRunning(observation),
    ...runningMembers(observation).map((member) => member.process),
  ];
  const laterEntries = Math.max(0, (process.lastEntry?.index ?? 0) - process.raftIndex);
  const revisionsBehind = Math.max(...known.map(({ revision = 0 }) => revision)) - process.revision - laterEntries;
  const log =
    laterEntries > 0 ? ` and ${String(laterEntries)} later log ${laterEntries === 1 ? "entry" : "entries"}` : "";
  const contact = members.find((memberStatus) => memberStatus.name === name)?.lastContactTime ?? lostAt;
  const syncTime = dependsOnPartner(observation) ? observation.partner?.lastSyncTime : undefined;
  const sync = syncTime === undefined ? "" : `; the standby was last level with the primary at ${syncTime}`;
  const damage = memberDamage(observation, ordinal) ? "; its data is damaged, so it may need a salvage instead" : "";
  const alarm = hasOwnCorruptAlarm(process) ? "; the CORRUPT alarm names it, so its data may be wrong" : "";
  return `${name} has revision ${String(process.revision)}${log}, term ${String(process.raftTerm)}, last contact ${contact}; later revisions would be lost (${revisionsBehind > 0 ? `at least ${String(revisionsBehind)}` : "their number is unknown"})${sync}${damage}${alarm}`;
}
