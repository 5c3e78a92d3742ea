import type { Decision } from "#/operator/plan/cluster/decision.ts";
import type { Step } from "#/operator/plan/cluster/step.ts";
import { checkDamagedReplacement, checkDamageNotWorse } from "./check-damage.ts";
import { checkFormerDataKept, checkIncarnations } from "./check-incarnations.ts";
import { isKnownDamaged } from "./damage-model.ts";
import { checkAutoReplace, checkStopCanFinish } from "./node-model.ts";
import { clusterIdOf } from "./observe-world.ts";
import { hasDisk, isAlive, isQuorate, isServing, diskIncarnation } from "./raft-model.ts";
import { checkRecovery, checkVolumesBackedUp } from "./recovery-model.ts";
import { mustHold } from "./violation.ts";
import { type ModelMember, type Slot, LOW_QUOTA_TEMPLATE, type World } from "./world.ts";

/** Checks the invariants that hold in every state. */
export function checkWorld(world: World): void {
  const learners = world.members.filter(({ isLearner }) => isLearner).length;
  mustHold(learners <= 1, `${learners} learners at once`);
  if (world.otherIncarnations.length > 0) checkIncarnations(world);
}

/**
 * Steps that let a pod continue with an existing member's data. They disturb neither other members nor an operation in
 * progress.
 */
const ADOPTION_STEPS: readonly Step["kind"][] = ["GrantAdopt", "TakeClaim"];

/**
 * Checks a decision against the actual state. `isFresh` is true if the operator observed that state, and not a stale
 * cache.
 */
export function checkDecision(world: World, { step, reason, message, operation }: Decision, isFresh: boolean): void {
  mustHold(reason.length > 0 && message.length > 10, `${step.kind} has no readable reason`);
  const needsNoRecord = [
    "None",
    "Wait",
    "ScaleStatefulSet",
    "DeleteStatefulSet",
    "ApplyObject",
    "BackUpSurvivor",
    ...ADOPTION_STEPS,
  ].includes(step.kind);
  // The transfer from a damaged leader, and the restart of a pod that refuses to start, belong to no operation.
  const isAside = reason === "DataDamaged" || (step.kind === "DeletePod" && isRefusing(world, step.uid));
  // The former volumes are retired beside a join, whose record stays.
  const isBesideJoin =
    (world.recorded.restoring || !isFresh) &&
    ["DeleteClaim", "MarkClaim", "EndReplacement"].includes(step.kind) &&
    operation;
  mustHold(
    needsNoRecord || isAside || isBesideJoin || operation?.phase === step.kind,
    `${step.kind} was not written down as what is in flight`,
  );
  if (step.kind === "GrantSeed") checkNoSecondBootstrap(world);
  if (isFresh) checkWithoutQuorum(world, step);
  if (isFresh) checkSingleMembershipChange(world, step);
  if (isFresh) checkNewIncarnation(world, step);
  if (isFresh) checkForeseeableFailures(world, step);
  if (isFresh && world.replacesDamaged !== undefined) checkDamageNotWorse(world, step);
  if (isFresh && world.nodeView) checkStopCanFinish(world, step);
  if (isFresh && step.kind === "RemoveMember") checkRemoval(world, step.memberId);
  if (isFresh && step.kind === "ScaleStatefulSet") checkScale(world, step.replicas);
  if (step.kind === "DeletePod") checkRestart(world, step.uid);
  if (isFresh && step.kind === "DeletePod") checkLeaderLast(world, step.uid);
  if (step.kind === "LatchCluster") {
    const isCurrentClusterId = !isFresh || step.clusterId === clusterIdOf(world.recorded.incarnation);
    mustHold(isCurrentClusterId, `the id of a former cluster is taken for that of the restored one`);
  }
  if (step.kind === "DeleteClaim") {
    checkFormerDataKept(world, step.uid);
    const member = memberOnClaim(world, step.uid);
    if (member && world.replacesDamaged !== undefined) checkDamagedReplacement(world, member, isFresh);
    else if (member) checkAutoReplace(world, step.ordinal, isFresh);
  }
  if (step.kind === "StartReplace" || step.kind === "FinishReplace") {
    const voter = world.members.find(({ id }) => id === step.memberId);
    mustHold(!voter || !hasDisk(world, voter), `${step.kind} of ${step.ordinal}, whose disk is intact`);
  }
}

/**
 * Checks that a scale-down leaves no member without a pod, except for hibernation. Until the cluster ID is recorded,
 * the first member does not count if it has lost its disk, or if it is not running while its claim is being deleted.
 */
function checkScale(world: World, size: number): void {
  const { members, replicas, desiredSize, recorded } = world;
  const isMember = (member: ModelMember): boolean => {
    const isClaimTerminating = world.slots[member.ordinal]?.claim?.isTerminating === true;
    return recorded.hasClusterId || (isClaimTerminating ? isAlive(world, member) : hasDisk(world, member));
  };
  const dropsMember = size < (replicas ?? 0) && members.some((member) => member.ordinal >= size && isMember(member));
  mustHold(desiredSize === 0 || !dropsMember, `ScaleStatefulSet ${size} leaves a member without a pod`);
}

/**
 * Checks that new data replaces the former data only on request, and only once no pod can run with the former data.
 * Each such replacement starts a new incarnation of the cluster.
 */
function checkNewIncarnation(world: World, step: Step): void {
  if (step.kind === "BeginReplacement" && step.survivor !== undefined) checkRecovery(world, step.survivor);
  if (step.kind !== "GrantSeed") return;
  const { slots, recorded, recovery } = world;
  const former = slots.findIndex(({ pod }) => pod !== undefined && pod.incarnation !== recorded.incarnation);
  mustHold(former < 0, `a new life is founded while pod ${former} of the former one may run`);
  mustHold(recovery?.isCurrent !== false || recorded.seed !== undefined, "a void recovery is carried out");
  checkVolumesBackedUp(world);
}

/** Checks that, while all voters serve and respond, the operator starts nothing that it can predict will fail. */
function checkForeseeableFailures(world: World, step: Step): void {
  const { arePodsRefused, template, appliedTemplate, members, slots, recorded } = world;
  if (!arePodsRefused && template !== LOW_QUOTA_TEMPLATE && appliedTemplate !== LOW_QUOTA_TEMPLATE) return;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const areVotersReachable = voters.every((voter) => isAlive(world, voter) && slots[voter.ordinal]?.isHidden === false);
  if (!recorded.hasClusterId || !isServing(world) || !areVotersReachable) return;
  const pods = voters.map(({ ordinal }) => slots[ordinal]?.pod);
  const isRestart = step.kind === "DeletePod" && pods.some((pod) => pod?.uid === step.uid);
  const isStop = isRestart || step.kind === "BeginReplacement";
  mustHold(!isStop || !arePodsRefused, `${step.kind}, although the new pod would be refused`);
  if (pods.every((pod) => pod?.template === LOW_QUOTA_TEMPLATE)) return;
  mustHold(!isRestart || appliedTemplate !== LOW_QUOTA_TEMPLATE, "a member restarts with a quota below its data");
  const isApply = step.kind === "ApplyObject" && step.object === "StatefulSet";
  mustHold(!isApply || template !== LOW_QUOTA_TEMPLATE, "the StatefulSet gets a quota below the data");
}

/**
 * Checks that no second cluster is bootstrapped. A permit is the operator's single-use permission for a pod to start a
 * member. A permit that was accepted but never used may be granted again.
 */
function checkNoSecondBootstrap({ members, recorded, slots, isAdopting }: World): void {
  mustHold(!isAdopting, "a cluster is founded that was to go on with what there is");
  const isUnused = slots[0]?.claim?.disk.kind === "Granted";
  const isBootstrapRecorded = recorded.hasClusterId || (recorded.seed?.started === true && !isUnused);
  mustHold(members.length === 0 || !isBootstrapRecorded, "a second cluster is founded after the first was seen");
}

/**
 * Checks that, without a quorum, the operator only adds pods, restarts a pod that a rollout took down or that refuses
 * to start, applies objects, or takes steps toward a recovery, a restore or an adoption.
 */
function checkWithoutQuorum(world: World, step: Step): void {
  if (!world.recorded.hasClusterId || isServing(world)) return;
  const isScaleUp = step.kind === "ScaleStatefulSet" && step.replicas > (world.replicas ?? 0);
  const isRolloutRestart =
    step.kind === "DeletePod" && (isCreatedByRollout(world, step.uid) || isRefusing(world, step.uid));
  mustHold(
    isScaleUp ||
      (world.recorded.restoring && ["MarkClaim", "EndReplacement"].includes(step.kind)) ||
      isRolloutRestart ||
      ["None", "Wait", "ApplyObject", "BackUpSurvivor", "BeginReplacement", ...ADOPTION_STEPS].includes(step.kind),
    `${step.kind} while the quorum is lost`,
  );
}

function isRefusing({ slots }: World, uid: string): boolean {
  return slots.some(({ pod, claim }) => pod?.uid === uid && pod.isRefusing && claim?.isTerminating === false);
}

/** Checks whether the pod replaces one that a rollout deleted. */
function isCreatedByRollout({ recorded, slots }: World, uid: string): boolean {
  const { type, target, podUid } = recorded.operation ?? {};
  const ordinal = slots.findIndex(({ pod }) => pod?.uid === uid);
  return type === "Rollout" && target === `x-${ordinal}` && podUid !== uid;
}

/**
 * Checks that only one membership change is in progress. The operator cannot observe a joint configuration, so the
 * server handles that case: it accepts no change until it has left the joint configuration.
 */
function checkSingleMembershipChange(world: World, step: Step): void {
  const learner = world.members.find(({ isLearner }) => isLearner);
  const ordinals = world.members.map(({ ordinal }) => ordinal);
  if (!learner && ordinals.length === new Set(ordinals).size) return;
  mustHold(!["AddLearner", "StartReplace"].includes(step.kind), `${step.kind} while another change is in flight`);
  const removesOtherMember = step.kind === "RemoveMember" && step.memberId !== learner?.id;
  mustHold(!removesOtherMember, "RemoveMember while another change is in flight");
}

/**
 * Checks that a live voter is restarted only while all other voters are alive. As an exception, a pod that the rollout
 * created may be restarted if the operator cannot reach it and the cluster is not serving. Also checks that a restart
 * does not destroy a disk that cannot be replaced.
 */
function checkRestart(world: World, uid: string): void {
  const slot = world.slots.find(({ pod }) => pod?.uid === uid);
  const member = slot?.claim && memberOnClaim(world, slot.claim.uid);
  if (!slot || !member || member.isLearner) return;
  const voters = world.members.filter(({ isLearner }) => !isLearner);
  const isStuckRolloutPod = !isServing(world) && slot.isHidden && isCreatedByRollout(world, uid);
  const downVoter = !isStuckRolloutPod && voters.find((voter) => voter.id !== member.id && !isAlive(world, voter));
  mustHold(
    !isAlive(world, member) || !downVoter,
    `DeletePod ${member.ordinal} before ${downVoter && downVoter.ordinal} is well`,
  );
  mustHold(
    slot.claim?.isTerminating !== true || voters.length >= 3,
    "DeletePod destroys a disk that cannot be replaced",
  );
}

function checkLeaderLast(world: World, uid: string): void {
  const { members, slots, leader } = world;
  if (!isServing(world)) return;
  const ordinal = slots.findIndex(({ pod }) => pod?.uid === uid);
  const isLeader = members.some((member) => member.ordinal === ordinal && member.id === leader);
  mustHold(!isLeader || members.length === 1, `DeletePod ${ordinal}, which leads`);
}

/**
 * Checks that only surplus voters are removed, except by a renewal. A reachable voter must also not be the leader, and must be damaged,
 * or the live voter with the highest ordinal.
 */
function checkRemoval(world: World, id: string): void {
  const removed = world.members.find((member) => member.id === id);
  if (!removed || removed.isLearner) return;
  const storage = world.slots[removed.ordinal]?.claim?.storage ?? world.storage;
  if (removed.ordinal < world.desiredSize && storage !== world.storage) return checkRenewal(world, removed);
  mustHold(removed.ordinal >= world.desiredSize, `RemoveMember ${removed.ordinal}, which is within the desired size`);
  if (!isAlive(world, removed) || world.slots[removed.ordinal]?.isHidden) return;
  mustHold(world.leader !== id, `RemoveMember ${removed.ordinal}, which leads`);
  const higher = world.members.find((member) => {
    return member.ordinal > removed.ordinal && !member.isLearner && isAlive(world, member);
  });
  mustHold(!higher || isKnownDamaged(world, removed), `RemoveMember ${removed.ordinal} before ${higher?.ordinal}`);
}

/**
 * Checks that a renewal removes one member at a time, and only once the next claim would be the right one. It may remove
 * a live, reachable voter only while all others are alive.
 */
function checkRenewal(world: World, removed: ModelMember): void {
  const { members, desiredSize, storage, appliedStorage, leader } = world;
  const removal = `a renewal removes member ${removed.ordinal}`;
  mustHold(members.length >= Math.max(desiredSize, 3), `${removal} from only ${members.length} members`);
  mustHold(appliedStorage === storage, `${removal} before the StatefulSet has the new claim template`);
  if (!isAlive(world, removed) || world.slots[removed.ordinal]?.isHidden) return;
  mustHold(leader !== removed.id, `${removal}, which leads`);
  const down = members.find((member) => !isAlive(world, member));
  mustHold(!down, `${removal} while member ${down?.ordinal} is down`);
}

/**
 * Checks that the operator's step did not break the quorum. Restarting a healthy cluster of one or two voters is
 * allowed.
 */
export function checkQuorumKept(before: World, step: Step, after: World): void {
  if (!isQuorate(before) || isQuorate(after)) return;
  const voters = before.members.filter(({ isLearner }) => !isLearner);
  const isShortOutage =
    step.kind === "DeletePod" && voters.length <= 2 && voters.every((voter) => isAlive(before, voter));
  mustHold(isShortOutage, `${step.kind} broke the quorum`);
}

/** Checks, when a bootstrap permit is accepted, that no other disk holds data of an existing cluster. */
export function checkBootstrap({ members, slots, recorded }: World, seed: Slot): void {
  const other = slots.find((slot) => slot !== seed && diskIncarnation(slot.claim) === recorded.incarnation);
  mustHold(members.length === 0 || !other, "a second cluster is bootstrapped while disks of the first still exist");
}

/** Checks, when a join permit is accepted, that it is for a learner that has never run. */
export function checkJoin({ members }: World, _: Slot, memberId: string): void {
  const member = members.find(({ id }) => id === memberId);
  mustHold(member?.isLearner !== false, "an empty disk gets a voter's id");
  mustHold(member?.hasRun !== true, "an empty disk gets the id of a member that has run");
}

function memberOnClaim({ members, slots }: World, claimUid: string): ModelMember | undefined {
  const disk = slots.find(({ claim }) => claim?.uid === claimUid)?.claim?.disk;
  return disk?.kind === "Owned" ? members.find(({ id }) => id === disk.memberId) : undefined;
}
