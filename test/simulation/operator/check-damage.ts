import type { Step } from "#/operator/plan/cluster/step.ts";
import { intactVoters, isKnownDamaged } from "./damage-model.ts";
import { hasDisk, hasMajority, isAlive } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { type ModelMember, type World, slotAt } from "./world.ts";

/** Checks that a step, which is based on a fresh observation, does not make known damage worse. */
export function checkDamageNotWorse(world: World, step: Step): void {
  const voters = world.members.filter(({ isLearner }) => !isLearner);
  if (!voters.some((voter) => isKnownDamaged(world, voter))) return;
  const serving = intactVoters(world).filter((voter) => isAlive(world, voter));
  const voterWith = (uid: string): ModelMember | undefined =>
    voters.find((voter) => {
      const { pod, claim } = slotAt(world, voter.ordinal);
      return hasDisk(world, voter) && (pod?.uid === uid || claim?.uid === uid);
    });
  if (step.kind === "AddLearner" || step.kind === "StartReplace")
    mustHold(serving.length > 0, `${step.kind}, although no voter can send a snapshot`);
  if (step.kind === "MoveLeader") {
    const isChoice = serving.some(({ ordinal }) => !slotAt(world, ordinal).isHidden);
    const isIntact = serving.some(({ id }) => id === step.to.memberId);
    mustHold(isIntact || !isChoice, `the leadership goes to the damaged member ${step.to.ordinal}`);
  }
  if (step.kind === "ScaleStatefulSet" && step.replicas === 0) {
    const canResume = hasMajority(world, (member) => !isKnownDamaged(world, member));
    mustHold(canResume, "the cluster hibernates, although its quorum depends on damaged members");
  }
  if (step.kind === "RemoveMember")
    checkCopyKept(
      world,
      voters.find(({ id }) => id === step.memberId),
      step,
    );
  if (step.kind === "DeleteClaim") checkCopyKept(world, voterWith(step.uid), step);
  const stopped = step.kind === "DeletePod" ? voterWith(step.uid) : undefined;
  if (stopped && slotAt(world, stopped.ordinal).claim?.isTerminating) checkCopyKept(world, stopped, step);
  else if (stopped && isAlive(world, stopped)) {
    mustHold(!isKnownDamaged(world, stopped), `the damaged member ${stopped.ordinal} is restarted`);
    mustHold(serving.length > 1, `member ${stopped.ordinal} is restarted, although it has the only intact copy`);
  }
}

/** Each member is damaged in another record, so a voter's data may go only if an intact copy stays. */
function checkCopyKept(world: World, leaving: ModelMember | undefined, { kind }: Step): void {
  if (!leaving || !hasDisk(world, leaving)) return;
  const isKept = intactVoters(world).some(({ id, ordinal }) => {
    return id !== leaving.id && slotAt(world, ordinal).claim?.isTerminating === false;
  });
  mustHold(isKept, `${kind} discards the data of member ${leaving.ordinal}, and no intact copy stays`);
}

/**
 * Checks the deletion of a claim for its damage. The rules for the other members apply to a fresh observation only,
 * because a member can fail at any time after the operator has looked.
 */
export function checkDamagedReplacement(world: World, victim: ModelMember, isFresh: boolean): void {
  const deletion = `DeleteClaim ${victim.ordinal}`;
  mustHold(world.replacesDamaged === true, `${deletion} without spec.autoReplace.damagedData`);
  mustHold(slotAt(world, victim.ordinal).claim?.damage === "Found", `${deletion}, whose data is not damaged`);
  const unproven = intactVoters(world).find(({ ordinal }) => {
    const { pass } = slotAt(world, ordinal).pod ?? {};
    return pass?.purpose !== victim.id || pass.state !== "Clean";
  });
  if (!isFresh) return;
  mustHold(!unproven, `${deletion} before member ${unproven?.ordinal} has verified its data`);
  const hasQuorum = hasMajority(world, (member) => member.id !== victim.id && isAlive(world, member));
  mustHold(hasQuorum, `${deletion}, although the others have no quorum`);
  const changing = world.members.find((member) => {
    // A member that is down overtakes one whose claim is being deleted, because the quorum needs the one that runs.
    const isOvertaken = isAlive(world, member) && !isAlive(world, victim);
    const isLeaving = !hasDisk(world, member) || (slotAt(world, member.ordinal).claim?.isTerminating && !isOvertaken);
    return member.id !== victim.id && (member.isLearner || isLeaving);
  });
  mustHold(!changing, `${deletion} while member ${changing?.ordinal} is being replaced`);
  const leader = world.members.find(({ id }) => id === world.leader);
  mustHold(!leader || !isKnownDamaged(world, leader), `${deletion} while a damaged member leads`);
}
