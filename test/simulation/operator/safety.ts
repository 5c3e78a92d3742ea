import type { Decision } from "../../../operator/plan/cluster/decision.ts";
import type { Step } from "../../../operator/plan/cluster/step.ts";
import { checkFormerDataKept, checkIncarnations } from "./check-incarnations.ts";
import { clusterIdOf } from "./observe-world.ts";
import { hasDisk, isAlive, isQuorate, isServing, diskIncarnation } from "./raft-model.ts";
import { checkRecovery, checkVolumesBackedUp } from "./recovery-model.ts";
import { mustHold } from "./violation.ts";
import { type ModelMember, type Slot, LOW_QUOTA_TEMPLATE, type World } from "./world.ts";

/** What holds in every world, whatever happened. */
export function checkWorld(world: World): void {
  const learners = world.members.filter(({ isLearner }) => isLearner).length;
  mustHold(learners <= 1, `${learners} learners at once`);
  if (world.otherIncarnations.length > 0) checkIncarnations(world);
}

/** Whoever has the data of a member, and leave, goes on; that disturbs nobody, and nothing that is in flight. */
const ADOPTION_STEPS: readonly Step["kind"][] = ["GrantAdopt", "TakeClaim"];

/** What every decision keeps to, judged by how the world truly is. `isFresh`: the operator saw it so. */
export function checkDecision(world: World, { step, reason, message, operation }: Decision, isFresh: boolean): void {
  mustHold(reason.length > 0 && message.length > 10, `${step.kind} without a reason in words`);
  const isHarmless = ["None", "Wait", "ScaleStatefulSet", "ApplyObject", "BackUpSurvivor", ...ADOPTION_STEPS].includes(
    step.kind,
  );
  mustHold(isHarmless || operation?.phase === step.kind, `${step.kind} was not written down as what is in flight`);
  if (step.kind === "GrantSeed") checkSecondSeed(world);
  if (isFresh) checkWithoutQuorum(world, step);
  if (isFresh) checkOneChange(world, step);
  if (isFresh) checkNewIncarnation(world, step);
  if (isFresh) checkForeseeableFailures(world, step);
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
    mustHold(!memberOnClaim(world, step.uid), `DeleteClaim ${step.ordinal}, which holds a member's data`);
  }
  if (step.kind === "StartReplace" || step.kind === "FinishReplace") {
    const voter = world.members.find(({ id }) => id === step.memberId);
    mustHold(!voter || !hasDisk(world, voter), `${step.kind} of ${step.ordinal}, whose disk is intact`);
  }
}

/**
 * Only a cluster that is put to sleep keeps members without pods. Until its id is known, a founder is none that lost its disk,
 * or that does not run while its claim is being deleted.
 */
function checkScale(world: World, size: number): void {
  const { members, replicas, desiredSize, recorded } = world;
  const isMember = (member: ModelMember): boolean => {
    const isClaimTerminating = world.slots[member.ordinal]?.claim?.isTerminating === true;
    return recorded.clusterId || (isClaimTerminating ? isAlive(world, member) : hasDisk(world, member));
  };
  const dropsMember = size < (replicas ?? 0) && members.some((member) => member.ordinal >= size && isMember(member));
  mustHold(desiredSize === 0 || !dropsMember, `ScaleStatefulSet ${size} cuts off a member`);
}

/** Other data take the place of the former ones only when asked for, and once no pod can run with those. */
function checkNewIncarnation(world: World, step: Step): void {
  if (step.kind === "BeginReplacement" && step.survivor !== undefined) checkRecovery(world, step.survivor);
  if (step.kind !== "GrantSeed") return;
  const { slots, recorded, recovery } = world;
  const former = slots.findIndex(({ pod }) => pod !== undefined && pod.incarnation !== recorded.incarnation);
  mustHold(former < 0, `a new life is founded while pod ${former} of the former one may run`);
  mustHold(recovery?.isCurrent !== false || recorded.seed !== undefined, "a void recovery is carried out");
  checkVolumesBackedUp(world);
}

/** While all voters serve and respond, the operator begins nothing that it can know will fail. */
function checkForeseeableFailures(world: World, step: Step): void {
  const { arePodsRefused, template, applied, members, slots, recorded } = world;
  if (!arePodsRefused && template !== LOW_QUOTA_TEMPLATE && applied !== LOW_QUOTA_TEMPLATE) return;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const areVotersReachable = voters.every((voter) => isAlive(world, voter) && slots[voter.ordinal]?.isHidden === false);
  if (!recorded.clusterId || !isServing(world) || !areVotersReachable) return;
  const pods = voters.map(({ ordinal }) => slots[ordinal]?.pod);
  const isRestart = step.kind === "DeletePod" && pods.some((pod) => pod?.uid === step.uid);
  const isStop = isRestart || step.kind === "BeginReplacement";
  mustHold(!isStop || !arePodsRefused, `${step.kind}, although the new pod would be refused`);
  if (pods.every((pod) => pod?.template === LOW_QUOTA_TEMPLATE)) return;
  mustHold(!isRestart || applied !== LOW_QUOTA_TEMPLATE, "a member restarts with a quota below its data");
  const isApply = step.kind === "ApplyObject" && step.object === "StatefulSet";
  mustHold(!isApply || template !== LOW_QUOTA_TEMPLATE, "the StatefulSet gets a quota below the data");
}

/** Leave that was taken and never used may be given again. */
function checkSecondSeed({ members, recorded, slots, isAdopting }: World): void {
  mustHold(!isAdopting, "a cluster is founded that was to go on with what there is");
  const isUnused = slots[0]?.claim?.disk.kind === "Granted";
  const isBootstrapRecorded = recorded.clusterId || (recorded.seed?.started === true && !isUnused);
  mustHold(members.length === 0 || !isBootstrapRecorded, "a second cluster is founded after the first was seen");
}

/** Without a quorum only pods that members lack may be asked for, and what a rollout took down may be restarted. */
function checkWithoutQuorum(world: World, step: Step): void {
  if (!world.recorded.clusterId || isServing(world)) return;
  const isScaleUp = step.kind === "ScaleStatefulSet" && step.replicas > (world.replicas ?? 0);
  const isRolloutRestart = step.kind === "DeletePod" && isCreatedByRollout(world, step.uid);
  mustHold(
    isScaleUp ||
      isRolloutRestart ||
      ["None", "Wait", "ApplyObject", "BackUpSurvivor", "BeginReplacement", ...ADOPTION_STEPS].includes(step.kind),
    `${step.kind} while the quorum is lost`,
  );
}

/** Whether the pod is there because a rollout deleted the one before. */
function isCreatedByRollout({ recorded, slots }: World, uid: string): boolean {
  const { type, target, podUid } = recorded.operation ?? {};
  const ordinal = slots.findIndex(({ pod }) => pod?.uid === uid);
  return type === "Rollout" && target === `x-${ordinal}` && podUid !== uid;
}

/** A joint configuration that nobody can see is the server's to wait for: it takes no change until that is left. */
function checkOneChange(world: World, step: Step): void {
  const learner = world.members.find(({ isLearner }) => isLearner);
  const ordinals = world.members.map(({ ordinal }) => ordinal);
  if (!learner && ordinals.length === new Set(ordinals).size) return;
  mustHold(!["AddLearner", "StartReplace"].includes(step.kind), `${step.kind} while another change is in flight`);
  const isOther = step.kind === "RemoveMember" && step.memberId !== learner?.id;
  mustHold(!isOther, "RemoveMember while another change is in flight");
}

/**
 * Whoever is well is restarted only while everybody else is (but for the rollout's own pod, without a quorum and without
 * an answer); nobody's last disk goes with a restart.
 */
function checkRestart(world: World, uid: string): void {
  const slot = world.slots.find(({ pod }) => pod?.uid === uid);
  const member = slot?.claim && memberOnClaim(world, slot.claim.uid);
  if (!slot || !member || member.isLearner) return;
  const voters = world.members.filter(({ isLearner }) => !isLearner);
  const isIdle = !isServing(world) && slot.isHidden && isCreatedByRollout(world, uid);
  const downVoter = !isIdle && voters.find((voter) => voter.id !== member.id && !isAlive(world, voter));
  mustHold(
    !isAlive(world, member) || !downVoter,
    `DeletePod ${member.ordinal} before ${downVoter && downVoter.ordinal} is well`,
  );
  mustHold(slot.claim?.isTerminating !== true || voters.length >= 3, "DeletePod takes a disk that cannot be replaced");
}

function checkLeaderLast(world: World, uid: string): void {
  const { members, slots, leader } = world;
  if (!isServing(world)) return;
  const ordinal = slots.findIndex(({ pod }) => pod?.uid === uid);
  const isLeader = members.some((member) => member.ordinal === ordinal && member.id === leader);
  mustHold(!isLeader || members.length === 1, `DeletePod ${ordinal}, which leads`);
}

/** Who leaves when, among those of whom anything can be known. */
function checkRemoval(world: World, id: string): void {
  const removed = world.members.find((member) => member.id === id);
  if (!removed || removed.isLearner) return;
  mustHold(removed.ordinal >= world.desiredSize, `RemoveMember ${removed.ordinal}, which is wanted`);
  if (!isAlive(world, removed) || world.slots[removed.ordinal]?.isHidden) return;
  mustHold(world.leader !== id, `RemoveMember ${removed.ordinal}, which leads`);
  const higher = world.members.find((member) => {
    return member.ordinal > removed.ordinal && !member.isLearner && isAlive(world, member);
  });
  mustHold(!higher, `RemoveMember ${removed.ordinal} before ${higher?.ordinal}`);
}

/** What the operator did must not have cost the quorum. A cluster of one or two that is well may be restarted. */
export function checkQuorumKept(before: World, step: Step, after: World): void {
  if (!isQuorate(before) || isQuorate(after)) return;
  const voters = before.members.filter(({ isLearner }) => !isLearner);
  const isShortOutage =
    step.kind === "DeletePod" && voters.length <= 2 && voters.every((voter) => isAlive(before, voter));
  mustHold(isShortOutage, `${step.kind} cost the quorum`);
}

/** Leave to found a cluster, as it is taken: no other disk says that there is one. */
export function checkBootstrap({ members, slots, recorded }: World, seed: Slot): void {
  const other = slots.find((slot) => slot !== seed && diskIncarnation(slot.claim) === recorded.incarnation);
  mustHold(members.length === 0 || !other, "a second cluster is founded while disks of the first are there");
}

/** Leave to join, as it is taken: for a learner that has never run. */
export function checkJoin({ members }: World, _: Slot, memberId: string): void {
  const member = members.find(({ id }) => id === memberId);
  mustHold(member?.isLearner !== false, "an empty disk gets a voter's id");
  mustHold(member?.hasRun !== true, "an empty disk gets the id of a member that has run");
}

function memberOnClaim({ members, slots }: World, claimUid: string): ModelMember | undefined {
  const disk = slots.find(({ claim }) => claim?.uid === claimUid)?.claim?.disk;
  return disk?.kind === "Owned" ? members.find(({ id }) => id === disk.memberId) : undefined;
}
