import { adopt, adoptObjects } from "./cluster/lifecycle/adopt.ts";
import { planDisableAuth, planEnableAuth } from "./cluster/authentication.ts";
import { bootstrap } from "./cluster/lifecycle/bootstrap.ts";
import { blockOnClusterIdMismatch } from "./cluster/membership/cluster-identity.ts";
import { disarmFormerAlarm } from "./cluster/membership/corrupt-alarms.ts";
import type { Decision } from "./cluster/decision.ts";
import { planDeletion } from "./cluster/lifecycle/deletion.ts";
import { planHibernation } from "./cluster/lifecycle/hibernation.ts";
import { changeMembership } from "./cluster/membership/change-membership.ts";
import { addFinalizer, applyObjectsFirst } from "./cluster/objects.ts";
import type { Observation } from "./cluster/observation.ts";
import { pause } from "./cluster/lifecycle/pause.ts";
import { type QuorateObservation, hasQuorum } from "./cluster/quorum.ts";
import { quorumLost } from "./cluster/membership/quorum-lost.ts";
import { waitIfBackingOff } from "./cluster/refusal-backoff.ts";
import { recover } from "./cluster/lifecycle/recover.ts";
import { replaceData } from "./cluster/lifecycle/replace-data.ts";
import { rollout } from "./cluster/lifecycle/rollout.ts";
import { blockRestart } from "./cluster/lifecycle/template-fit.ts";
import { podAt } from "./cluster/member-pod.ts";
import { freeSpace } from "./cluster/space/free-space.ts";
import { awaitExpansion } from "./cluster/storage/await-expansion.ts";
import { correctNewClaims } from "./cluster/storage/correct-new-claims.ts";
import { renewVolumes } from "./cluster/storage/renew-volumes.ts";
import { adoptPods } from "./cluster/storage/replace-stateful-set.ts";
import { steadyState } from "./cluster/steady-state.ts";
import { giveBackBeforeDeletion, noDataMessage } from "./cluster/takeover/give-back.ts";
import { takeOver } from "./cluster/takeover/take-over.ts";
import { dependsOnPartner } from "./cluster/partner/observed-partner.ts";
import { followPartner, STANDBY_OVERRIDES } from "./cluster/partner/follow-partner.ts";
import { dropStandby, leaveBeforeDeletion } from "./cluster/partner/leave-partner.ts";
import { keepOldCopy } from "./cluster/partner/old-copy.ts";
import { unlessSecondPrimary } from "./cluster/partner/second-primary.ts";
import { switchOver } from "./cluster/partner/switch-over.ts";
import { markClaimsFirst } from "./cluster/storage/claim-marks.ts";
import { unlessLastCopy } from "./cluster/storage/volume-deletion.ts";

/**
 * Chooses the next step of an EtcdCluster's reconcile. It returns exactly one step: the rules are tried in order, and
 * the first that returns a decision wins.
 *
 * The function is pure. Its only information about earlier reconciles is what the status records
 * (`observation.recorded`), so an operator that restarts after a crash reaches the same decision.
 */
export function plan(observation: Observation): Decision {
  const decision =
    giveBackBeforeDeletion(observation) ??
    leaveBeforeDeletion(observation, planLiving) ??
    planDeleted(observation) ??
    planLiving(observation);
  return markClaimsFirst(observation, waitIfBackingOff(observation, decision));
}

function planDeleted(observation: Observation): Decision | undefined {
  const decision = planDeletion(observation, noDataMessage(observation));
  return decision && unlessLastCopy(observation, decision);
}

/** Applies the rules for a cluster that is not being deleted. */
function planLiving(observation: Observation): Decision {
  return pause(observation) ?? addFinalizer(observation) ?? planGuarded(observation);
}

/** Applies the remaining rules. None of them may make this site a second primary, or delete the last copy of a write. */
function planGuarded(observation: Observation): Decision {
  const adoption = adoptObjects(observation);
  const proposal = adoption ?? unlessLastCopy(observation, planPodsAndMembers(observation));
  const decision = unlessSecondPrimary(observation, proposal);
  return adoption ? decision : applyObjectsFirst(observation, decision);
}

/**
 * Chooses the next step for the cluster's pods and members. A takeover of a running etcd, an in-place restore or a
 * recovery from a lost quorum takes precedence over the ordinary lifecycle.
 */
function planPodsAndMembers(observation: Observation): Decision {
  return (
    adoptPods(observation) ??
    correctNewClaims(observation) ??
    takeOver(observation) ??
    unlessFirstPodRefused(observation, replaceData(observation, planLifecycle)) ??
    recover(observation, planLifecycle(observation))
  );
}

/**
 * Blocks an in-place restore from beginning while the API server would refuse the first new pod, because the restore
 * stops every pod.
 */
function unlessFirstPodRefused(observation: Observation, decision: Decision | undefined): Decision | undefined {
  const refusal = decision?.step.kind === "BeginReplacement" ? podAt(observation, 0)?.replacementRefusal : undefined;
  return refusal === undefined ? decision : blockRestart(observation, refusal);
}

/** Applies the rules of the ordinary lifecycle, starting with the adoption of existing volumes or the bootstrap. */
function planLifecycle(observation: Observation): Decision {
  return (
    blockOnClusterIdMismatch(observation) ??
    adopt(observation) ??
    followPartner(observation) ??
    bootstrap(observation) ??
    planHibernation(observation) ??
    disarmFormerAlarm(
      observation,
      hasQuorum(observation) ? freeSpace(observation, planWithQuorum(observation)) : quorumLost(observation),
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
    planSteadyState(observation);
  return keepOldCopy(observation, decision);
}

/** Applies the same rules to a standby, which leaves authentication to the primary. A switchover comes last. */
function planStandby(observation: QuorateObservation): Decision {
  const decision =
    changeMembership(observation, STANDBY_OVERRIDES) ??
    renewVolumes(observation) ??
    rollout(observation) ??
    planSteadyState(observation);
  return decision.reason === "AsWanted" ? (switchOver(observation) ?? decision) : decision;
}

/** Reports the steady state. A cluster matches its spec only once its volumes have reached the desired size. */
function planSteadyState(observation: QuorateObservation): Decision {
  const steady = steadyState(observation);
  return steady.reason === "AsWanted" ? (awaitExpansion(observation) ?? steady) : steady;
}
