import { failpoint } from "../../../config/failpoint.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { keyOf, keyText } from "../../../kube/object-key.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import type {
  AbandonReplacement,
  BeginReplacement,
  EndReplacement,
  ForgetSeed,
  Step,
  ChooseSource,
  RecordClusterId,
  RecordSeedStarted,
} from "../../../plan/cluster/step.ts";
import { failoverBackups, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterStatus } from "../../../types/cluster/etcd-cluster-status.ts";
import { podName } from "../../../types/names.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import type { Observed } from "../observe/observe-cluster.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";
import { requestBackup } from "./request-backup.ts";
import { StepError } from "./step-error.ts";
import { pendingInPlaceRestore } from "../observe/observe-replacement.ts";
import type { EtcdBackupStatus } from "../../../types/backup/etcd-backup.ts";
import type { Observation } from "../../../plan/cluster/observation.ts";
import {
  type RequestedSource,
  type SnapshotSource,
  begunStatus,
  chosenStatus,
  committedStatus,
  endedStatus,
  rolledBackStatus,
} from "../../../plan/cluster/seeding/seeding-records.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import { recoverySnapshotRequest, restoreSnapshotRequest } from "../observe/observe-snapshots.ts";

/** A step that records the progress of seeding in the status. */
export type SeedingRecord =
  | BeginReplacement
  | ChooseSource
  | ForgetSeed
  | RecordSeedStarted
  | RecordClusterId
  | AbandonReplacement
  | EndReplacement;

const FAILPOINT_BY_STEP = {
  BeginReplacement: "after-begin-replacement",
  ChooseSource: "after-choose-source",
  ForgetSeed: "after-forget-seed",
  LatchSeedStarted: "after-latch-seed-started",
  LatchCluster: "after-latch-cluster",
  AbandonReplacement: "after-abandon-replacement",
  EndReplacement: "after-end-replacement",
} as const;

/** Checks whether the step is a `SeedingRecord`. */
export function isSeedingRecord(step: Step): step is SeedingRecord {
  return Object.hasOwn(FAILPOINT_BY_STEP, step.kind);
}

/** Executes the step as one status write. Its precondition is the resourceVersion that the decision was based on. */
export async function recordSeeding(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: SeedingRecord,
  { observation }: Observed,
): Promise<StepOutcome> {
  if (step.kind === "BeginReplacement") await recordStandbyUsers(dependencies, cluster);
  if (step.kind === "EndReplacement" && observation.replacement?.promotion && observation.members)
    await backUpPromoted(dependencies, cluster);
  const status = statusAfter(dependencies, cluster, step, observation);
  await patchStatus(dependencies.client, clusterKind, cluster, status, dependencies.informers.clusters);
  await failpoint(FAILPOINT_BY_STEP[step.kind]);
  return DONE;
}

/** No earlier backup belongs to the cluster that a failover in place has started, so its archive has no base. */
async function backUpPromoted(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  const { schedules, backups } = dependencies.informers;
  const { namespace } = cluster.metadata;
  const last = backups.get(keyText({ namespace, name: cluster.status?.lastBackup?.name ?? "" }));
  for (const backup of failoverBackups(cluster, schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)), last?.spec.storeRef))
    await requestBackup(dependencies, cluster, backup);
}

function statusAfter(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  step: SeedingRecord,
  observation: Observation,
): EtcdClusterStatus {
  const { status = {} } = cluster;
  const { seed, ...withoutSeed } = status;
  switch (step.kind) {
    case "BeginReplacement":
      return begunStatus(
        cluster,
        step.volumes,
        requestedSource(dependencies, cluster, step),
        dependencies.clock.unixMs(),
      );
    case "ChooseSource": {
      const source = step.backup === undefined ? undefined : backupAsSource(dependencies, cluster, step.backup);
      return chosenStatus(status, step.ordinal, source);
    }
    case "ForgetSeed":
      return withoutSeed;
    case "LatchSeedStarted":
      if (!seed) throw new StepError("cannot mark the first member as started: status.seed is missing");
      return { ...status, seed: { ...seed, started: true } };
    case "LatchCluster":
      return committedStatus(status, step.clusterId);
    case "AbandonReplacement":
      return rolledBackStatus(status);
    case "EndReplacement":
      return endedStatus(
        status,
        step.replaced,
        claimAt(observation, observation.replacement?.promotion?.keptOrdinal)?.uid,
      );
  }
}

function requestedSource(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { survivor, promotion }: BeginReplacement,
): RequestedSource {
  const isRestore = survivor === undefined && !promotion;
  const restore = pendingInPlaceRestore(dependencies, cluster);
  const request = isRestore ? restore && restoreSnapshotRequest(restore) : recoverySnapshotRequest(cluster);
  if (!request) throw new StepError("the restore or recovery is no longer requested");
  const { name } = cluster.metadata;
  const cause = isRestore ? "Restore" : followsPartner(cluster) ? "Failover" : "Recovery";
  if (promotion) {
    const { ordinal, keptOrdinal, compared } = promotion;
    const kept = keptOrdinal !== undefined && { keeps: podName(name, keptOrdinal) };
    return { cause, fields: { ...request, promotes: podName(name, ordinal), compared, ...kept } };
  }
  const backup = survivor === undefined ? undefined : survivorBackup(cluster, request, survivor, false);
  const source = backup
    ? backupAsSource(dependencies, cluster, backup.metadata.name)
    : snapshotSource(restore?.status?.snapshot);
  return { ...source, cause, fields: { ...request, ...source.fields } };
}

function backupAsSource(
  { informers }: ControllerDependencies,
  { metadata: { namespace } }: EtcdCluster,
  name: string,
): SnapshotSource {
  const backup = informers.backups.get(keyText({ namespace, name }));
  return snapshotSource(backup?.status, backup?.spec.member);
}

function snapshotSource(
  snapshot: Pick<EtcdBackupStatus, "key" | "sha256" | "clusterID" | "revision"> | undefined,
  member?: string,
): SnapshotSource {
  const { key, sha256, clusterID, revision } = snapshot ?? {};
  if (key === undefined) throw new StepError("the backup to restore is gone");
  const details = { ...(revision !== undefined && { revision }), ...(member !== undefined && { member }) };
  return {
    fields: { key, ...(sha256 !== undefined && { sha256 }) },
    ...(clusterID && { parent: { clusterID, ...details } }),
  };
}
