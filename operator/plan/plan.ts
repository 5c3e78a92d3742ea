import { adopt, adoptObjects, finishAdoption } from "./cluster/lifecycle/adopt.ts";
import { planAdmitClients, planDisableAuth, planEnableAuth } from "./cluster/authentication.ts";
import { blockOnClusterIdMismatch } from "./cluster/membership/cluster-identity.ts";
import { disarmFormerAlarm } from "./cluster/membership/corrupt-alarms.ts";
import type { Decision } from "./cluster/decision.ts";
import { planDeletion } from "./cluster/lifecycle/deletion.ts";
import { planHibernation, stayIdle } from "./cluster/lifecycle/hibernation.ts";
import { changeMembership } from "./cluster/membership/change-membership.ts";
import { addFinalizer, applyObjectsFirst } from "./cluster/objects.ts";
import type { Observation } from "./cluster/observation.ts";
import { pause } from "./cluster/lifecycle/pause.ts";
import { type QuorateObservation, hasQuorum } from "./cluster/quorum.ts";
import { waitIfBackingOff } from "./cluster/refusal-backoff.ts";
import { rollout } from "./cluster/lifecycle/rollout.ts";
import { freeSpace } from "./cluster/space/free-space.ts";
import { awaitExpansion } from "./cluster/storage/await-expansion.ts";
import { correctNewClaims } from "./cluster/storage/correct-new-claims.ts";
import { renewVolumes } from "./cluster/storage/renew-volumes.ts";
import { adoptPods } from "./cluster/storage/replace-stateful-set.ts";
import { steadyState, awaitMembers } from "./cluster/steady-state.ts";
import { giveBackBeforeDeletion, noDataMessage } from "./cluster/takeover/give-back.ts";
import { takeOver } from "./cluster/takeover/take-over.ts";
import { dependsOnPartner } from "./cluster/partner/observed-partner.ts";
import { followPartner, STANDBY_OVERRIDES, joinPartner } from "./cluster/partner/follow-partner.ts";
import { dropStandby, leaveBeforeDeletion, reportHeldDeletion } from "./cluster/partner/leave-partner.ts";
import { keepOldCopy } from "./cluster/partner/old-copy.ts";
import { unlessSecondPrimary } from "./cluster/partner/second-primary.ts";
import { switchOver } from "./cluster/partner/switch-over.ts";
import { markClaimsFirst } from "./cluster/storage/claim-marks.ts";
import { unlessLastCopy } from "./cluster/storage/volume-deletion.ts";
import { type ActiveMode, type Mode, modeOf } from "./cluster/mode.ts";
import { beginRecovery } from "./cluster/seeding/begin-recovery.ts";
import { beginRestore, supersedeReplacement } from "./cluster/seeding/begin-restore.ts";
import { holdUntilJump, outrunSuccessor } from "./cluster/seeding/outrun-successor.ts";
import { planSeeding } from "./cluster/seeding/plan-seeding.ts";
import { regainQuorum, waitForQuorum } from "./cluster/membership/quorum-lost.ts";
import { seedingOf } from "./cluster/seeding/phases.ts";
import { waitForPrecedingUpgrade } from "./cluster/lifecycle/upgrade-order.ts";

/**
 * Chooses the next step of an EtcdCluster's reconcile. It returns exactly one step: the rules of the cluster's mode are
 * tried in order, and the first that returns a decision wins.
 *
 * The function is pure. Its only information about earlier reconciles is what the status records
 * (`observation.recorded`), so an operator that restarts after a crash reaches the same decision.
 */
export function plan(observation: Observation): Decision {
  const decision = reportHeldDeletion(observation, planMode(observation, modeOf(observation)));
  return markClaimsFirst(observation, waitIfBackingOff(observation, decision));
}

function planMode(observation: Observation, mode: Mode): Decision {
  switch (mode.kind) {
    case "Deleting":
      return unlessLastCopy(
        observation,
        giveBackBeforeDeletion(observation) ??
          leaveBeforeDeletion(observation) ??
          planDeletion(observation, noDataMessage(observation)),
      );
    case "Paused":
      return pause(observation);
    case "TakingOver":
    case "Adopting":
    case "JoiningPartner":
    case "Idle":
    case "Seeding":
    case "Member":
      return addFinalizer(observation) ?? planGuarded(observation, mode);
  }
}

/** No rule of an active mode may make this site a second primary, or delete the last copy of a write. */
function planGuarded(observation: Observation, mode: ActiveMode): Decision {
  const adoption = adoptObjects(observation);
  if (adoption) return unlessSecondPrimary(observation, adoption);
  const proposal = adoptPods(observation) ?? correctNewClaims(observation) ?? planActive(observation, mode);
  return applyObjectsFirst(observation, unlessSecondPrimary(observation, unlessLastCopy(observation, proposal)));
}

function planActive(observation: Observation, mode: ActiveMode): Decision {
  switch (mode.kind) {
    case "TakingOver":
      return takeOver(observation, mode.request);
    case "Adopting":
      return blockOnClusterIdMismatch(observation) ?? holdUntilJump(observation) ?? adopt(observation);
    case "JoiningPartner":
      // One site of a new pair creates the cluster.
      return (
        blockOnClusterIdMismatch(observation) ??
        joinPartner(observation, mode.partner) ??
        planSeeding(observation, seedingOf(observation))
      );
    case "Idle":
      return stayIdle(observation);
    case "Seeding":
      return supersedeReplacement(observation, mode.seeding.phase) ?? planSeeding(observation, mode.seeding);
    case "Member":
      return beginRestore(observation, planMember(observation));
  }
}

function planMember(observation: Observation): Decision {
  return (
    blockOnClusterIdMismatch(observation) ??
    planAdmitClients(observation) ??
    holdUntilJump(observation) ??
    finishAdoption(observation) ??
    outrunSuccessor(observation) ??
    followPartner(observation) ??
    planHibernation(observation) ??
    disarmFormerAlarm(
      observation,
      hasQuorum(observation)
        ? freeSpace(observation, planWithQuorum(observation))
        : (regainQuorum(observation) ?? beginRecovery(observation) ?? waitForQuorum(observation)),
    )
  );
}

/**
 * Applies the rules for a cluster that has a quorum. The order matters: finish a change in progress, then repair
 * failures, and only then apply the desired size, volumes and pod template. Volumes come before the template, because a
 * pod with a new node selector may be unable to reach its old volume.
 */
function planWithQuorum(observation: QuorateObservation): Decision {
  if (dependsOnPartner(observation)) return planStandby(observation);
  const decision =
    changeMembership(observation) ??
    renewVolumes(observation) ??
    planDisableAuth(observation) ??
    rollout(observation) ??
    dropStandby(observation) ??
    planEnableAuth(observation) ??
    awaitSpec(observation) ??
    steadyState(observation);
  return keepOldCopy(observation, decision);
}

/** Applies the same rules to a standby, which leaves authentication to the primary. A switchover comes last. */
function planStandby(observation: QuorateObservation): Decision {
  return (
    changeMembership(observation, STANDBY_OVERRIDES) ??
    renewVolumes(observation) ??
    rollout(observation) ??
    awaitSpec(observation) ??
    switchOver(observation) ??
    steadyState(observation)
  );
}

/** Waits for what keeps a cluster from matching its spec, although the operator has no step to take. */
function awaitSpec(observation: QuorateObservation): Decision | undefined {
  return awaitMembers(observation) ?? waitForPrecedingUpgrade(observation) ?? awaitExpansion(observation);
}
