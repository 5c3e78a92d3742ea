import { failpoint } from "../../../config/failpoint.ts";
import type { GrantJoin, GrantSeed, Step, BackUpSurvivor } from "../../../plan/cluster/step.ts";
import { finalBackup, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import { timestamp } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { restoreSeedVolume, isSeedRestoreStep } from "./restore-seed-volume.ts";
import { admitClients } from "./admit-clients.ts";
import { grantAdopt, grantJoin, grantSeed } from "./grant-permit.ts";
import { recordStatus } from "./record-status.ts";
import { changeMembers, DONE, type MemberStep, type StepOutcome } from "./member-steps.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { changeObjects } from "./object-steps.ts";
import { StepError } from "./step-error.ts";
import { beginTakeOver, endTakeOver } from "./takeover-steps.ts";
import { promoteVolume, verifyData } from "./pod-requests.ts";
import { requestBackup } from "./request-backup.ts";
import type { ParentCluster } from "../../../types/cluster/seeding-schema.ts";
import { isSeedingRecord, recordSeeding } from "./record-seeding.ts";
import { pendingInPlaceRestore } from "../observe/observe-replacement.ts";
import { recoverySnapshotRequest, restoreSnapshotRequest } from "../observe/observe-snapshots.ts";

/**
 * Executes one step of the plan. It makes no decisions: if the state differs from the observation, the step fails and
 * the next reconcile plans again. A StepError explains the failure to the user.
 */
export async function executeStep(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: Step,
  observed: Observed,
): Promise<StepOutcome> {
  if (isSeedRestoreStep(step)) return restoreSeedVolume(dependencies, cluster, step, observed);
  if (isSeedingRecord(step)) return recordSeeding(dependencies, cluster, step, observed);
  if (isMemberStep(step)) {
    const outcome = await changeMembers(dependencies, cluster, step, observed);
    await failpoint(FAILPOINT_BY_STEP[step.kind]);
    return outcome;
  }
  switch (step.kind) {
    case "None":
    case "Wait":
      return DONE;
    case "AddFinalizer":
    case "ApplyObject":
    case "ScaleStatefulSet":
    case "DeleteStatefulSet":
    case "DeletePod":
    case "TakeObjects":
    case "TakeClaim":
    case "MarkClaim":
    case "DeleteBackup":
    case "DeleteClaim":
    case "RemoveFinalizer":
      return changeObjects(dependencies, cluster, step, observed);
    case "GrantAdopt":
      await grantAdopt(dependencies, cluster, step, observed.objects);
      await failpoint("after-grant-adopt");
      return DONE;
    case "GrantSeed":
      return bootstrapCluster(dependencies, cluster, step, observed);
    case "BeginTakeOver":
      return beginTakeOver(dependencies, cluster, step);
    case "EndTakeOver":
      return endTakeOver(dependencies, cluster, step, observed);
    case "GrantJoin":
      return permitJoin(dependencies, cluster, step, observed);
    case "AdmitClients":
      return admitClients(dependencies, cluster, step, observed.objects);
    case "VerifyData":
      await verifyData(dependencies, cluster, step, observed.objects);
      await failpoint("after-verify-data");
      return DONE;
    case "PromoteVolume":
      await promoteVolume(
        dependencies,
        await recordParent(dependencies, cluster, { clusterID: step.clusterId, member: step.pod }),
        step,
        observed.objects,
      );
      await failpoint("after-promote-volume");
      return DONE;
    case "FinalBackup":
      await requestBackup(dependencies, cluster, finalBackup(cluster, step.ordinal, step.purpose));
      await failpoint("after-final-backup");
      return DONE;
    case "BackUpSurvivor":
      await backUpSurvivor(dependencies, cluster, step);
      await failpoint("after-back-up-survivor");
      return DONE;
  }
}

const FAILPOINT_BY_STEP = {
  AddLearner: "after-add-learner",
  Promote: "after-promote",
  MoveLeader: "after-move-leader",
  RemoveMember: "after-remove-member",
  ResetPeerUrl: "after-reset-peer-url",
  StartReplace: "after-start-replace",
  FinishReplace: "after-finish-replace",
  Switchover: "after-switchover",
  EnableAuth: "after-enable-auth",
  DisableAuth: "after-disable-auth",
  Defragment: "after-defragment",
  DisarmNoSpace: "after-disarm-no-space",
  DisarmCorrupt: "after-disarm-no-space",
} as const satisfies Record<MemberStep["kind"], string>;

function isMemberStep(step: Step): step is MemberStep {
  return step.kind in FAILPOINT_BY_STEP;
}

/**
 * Bootstraps a new cluster. It records the seed (the first member) in the status, and then sends that pod a permit, the
 * signed message that lets it start. This order ensures that an operator crash cannot let a second pod bootstrap.
 */
async function bootstrapCluster(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: GrantSeed,
  { objects }: Observed,
): Promise<StepOutcome> {
  const seed = { podUid: step.podUid, grantedAt: timestamp(dependencies.clock.unixMs()), started: false };
  // The member may serve clients and lose its disk before the operator observes its revision.
  const highestRevision = Math.max(step.revision ?? 0, cluster.status?.highestRevision ?? 0);
  const { seeding, restoring } = cluster.status ?? {};
  const clusterID = seeding?.parent?.clusterID ?? restoring?.formerClusterID;
  const parent = clusterID !== undefined &&
    step.formerRevision !== undefined && { clusterID, revision: step.formerRevision, member: step.pod };
  const recorded = await recordStatus(dependencies, cluster, {
    seed,
    ...(highestRevision > 0 && { highestRevision }),
    ...(seeding && parent && { seeding: { ...seeding, parent } }),
  });
  await failpoint("after-latch-seed");
  await grantSeed(dependencies, recorded, step, objects);
  await failpoint("after-grant-seed");
  return DONE;
}

async function permitJoin(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: GrantJoin,
  { observation, objects }: Observed,
): Promise<StepOutcome> {
  const { members = [], recorded, partner } = observation;
  if (recorded.clusterId === undefined) throw new StepError("cannot join a member: the cluster ID is not known yet");
  await grantJoin(dependencies, cluster, step, { objects, members, partner, clusterId: recorded.clusterId });
  await failpoint("after-grant-join");
  return DONE;
}

/** Only the old data says which cluster a promoted copy belongs to, and the pod stops reporting that once it is prepared. */
function recordParent(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  parent: ParentCluster,
): Promise<EtcdCluster> {
  const { seeding } = cluster.status ?? {};
  return recordStatus(dependencies, cluster, { ...(seeding && { seeding: { ...seeding, parent } }) });
}

async function backUpSurvivor(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { ordinal, purpose }: BackUpSurvivor,
): Promise<void> {
  const restore = pendingInPlaceRestore(dependencies, cluster);
  const request = {
    Replacement: cluster.status?.restoring,
    RestoreRequest: restore && restoreSnapshotRequest(restore),
    Recovery: recoverySnapshotRequest(cluster),
  }[purpose];
  await requestBackup(
    dependencies,
    cluster,
    request && survivorBackup(cluster, request, ordinal, purpose === "Replacement"),
  );
}
