import { keyOf, keyText } from "../../../kube/object-key.ts";
import { claimAt } from "../../../plan/cluster/member-pod.ts";
import {
  type RequestedSource,
  type SnapshotSource,
  begunStatus,
  chosenStatus,
  committedStatus,
  endedStatus,
  rolledBackStatus,
} from "../../../plan/cluster/seeding/seeding-records.ts";
import type { BeginReplacement } from "../../../plan/cluster/step.ts";
import { overrideId, recoveryId } from "../../../resources/backup/recovery-id.ts";
import { failoverBackups, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import type { EtcdBackupStatus } from "../../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import { podName } from "../../../types/names.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";
import { pendingInPlaceRestore } from "../observe/observe-replacement.ts";
import { recoverySnapshotRequest, restoreSnapshotRequest } from "../observe/observe-snapshots.ts";
import { requestBackup } from "./backup-steps.ts";
import { writeStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext, StepExecutors } from "./step-executor.ts";

/** The steps that record the progress of seeding. Each is one status write. */
export const SEEDING_RECORDS = {
  async BeginReplacement(step, context) {
    const { dependencies, cluster } = context;
    await recordStandbyUsers(dependencies, cluster);
    const source = requestedSource(dependencies, cluster, step);
    await writeStatus(context, () => begunStatus(cluster, step.volumes, source, dependencies.clock.unixMs()));
  },
  async ChooseSource({ ordinal, backup }, context) {
    const source = backup === undefined ? undefined : backupAsSource(context.dependencies, context.cluster, backup);
    await writeStatus(context, (status) => chosenStatus(status, ordinal, source));
  },
  ForgetSeed: (_, context) => writeStatus(context, ({ seed: _seed, ...status }) => status),
  LatchSeedStarted: (_, context) =>
    writeStatus(context, ({ seed, ...status }) => {
      if (!seed) throw new StepError("the status names no seed");
      return { ...status, seed: { ...seed, started: true } };
    }),
  LatchCluster: ({ clusterId }, context) =>
    writeStatus(context, (status) => committedStatus(status, clusterId, context.dependencies.clock.unixMs())),
  AbandonReplacement: (_, context) => writeStatus(context, rolledBackStatus),
  async EndReplacement({ replaced }, context) {
    const { observation } = context;
    const { promotion } = observation.replacement ?? {};
    if (promotion && observation.members) await backUpPromoted(context);
    await writeStatus(context, (status) =>
      endedStatus(status, replaced, claimAt(observation, promotion?.keptOrdinal)?.uid),
    );
  },
} satisfies Partial<StepExecutors>;

/** No earlier backup belongs to the cluster that a failover in place has started, so its archive has no base. */
async function backUpPromoted(context: StepContext): Promise<void> {
  const { dependencies, cluster } = context;
  const { schedules, backups } = dependencies.informers;
  const { namespace } = cluster.metadata;
  const last = backups.get(keyText({ namespace, name: cluster.status?.lastBackup?.name ?? "" }));
  for (const backup of failoverBackups(cluster, schedules.byIndex(BY_CLUSTER_REF, keyOf(cluster)), last?.spec.storeRef))
    await requestBackup(context, backup);
}

function requestedSource(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { survivor, promotion, isOverride }: BeginReplacement,
): RequestedSource {
  const isRestore = survivor === undefined && !promotion;
  const restore = pendingInPlaceRestore(dependencies, cluster);
  const recovery = recoverySnapshotRequest(cluster, isOverride ? overrideId(cluster) : recoveryId(cluster));
  const request = isRestore ? restore && restoreSnapshotRequest(restore) : recovery;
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
