import { keyOf, keyText } from "../../../kube/object-key.ts";
import {
  type RequestedFields,
  begunStatus,
  committedStatus,
  endedStatus,
  rolledBackStatus,
} from "../../../plan/cluster/seeding/seeding-records.ts";
import type { BeginReplacement } from "../../../plan/cluster/step.ts";
import { overrideId, recoveryId } from "../../../resources/backup/recovery-id.ts";
import { failoverBackups, survivorBackup } from "../../../resources/backup/requested-backup.ts";
import type { RestoreSnapshot } from "../../../plan/restore/restore-source.ts";
import type { Seeding } from "../../../types/cluster/seeding-schema.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import { timestamp } from "../../../types/condition.ts";
import { BY_CLUSTER_REF } from "../../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { recordStandbyUsers } from "../../user/record-from-standby.ts";
import { pendingInPlaceRestore } from "../observe/observe-replacement.ts";
import { recoverySnapshotRequest, restoreSnapshotRequest } from "../observe/observe-snapshots.ts";
import { requestBackup } from "./backup-steps.ts";
import { recordSeeding, recordStatus, writeStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { StepContext, StepExecutors } from "./step-executor.ts";

/** The steps that record the progress of seeding. Each is one status write. */
export const SEEDING_RECORDS = {
  async BeginReplacement(step, context) {
    const { dependencies, cluster } = context;
    await recordStandbyUsers(dependencies, cluster);
    await recordStatus(context, begunStatus(cluster, requestedFields(dependencies, cluster, step)));
  },
  async ChooseSource({ ordinal, backup }, context) {
    const source = backup !== undefined && backupAsSource(context.dependencies, context.cluster, backup);
    await recordSeeding(context, (seeding) => ({ ...seeding, ...source, ordinal }));
  },
  async ForgetSeed(_, context) {
    await recordSeeding(context, ({ permit: _revoked, ...seeding }) => seeding);
  },
  async LatchSeedStarted(_, context) {
    await recordSeeding(context, (seeding) =>
      seeding.permit ? { ...seeding, permit: { ...seeding.permit, started: true } } : seeding,
    );
  },
  LatchCluster: ({ clusterId }, context) =>
    writeStatus(context, (status) => committedStatus(status, clusterId, context.dependencies.clock.unixMs())),
  AbandonReplacement: (_, context) => writeStatus(context, rolledBackStatus),
  async EndReplacement({ replaced }, context) {
    const { replacement, members } = context.observation;
    if (replacement?.source === "Volume" && members) await backUpPromoted(context);
    await writeStatus(context, (status) => endedStatus(status, replaced));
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

function requestedFields(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { survivor, volumes, promotion, isOverride }: BeginReplacement,
): RequestedFields {
  const isRestore = survivor === undefined && !promotion;
  const restore = pendingInPlaceRestore(dependencies, cluster);
  const recovery = recoverySnapshotRequest(cluster, isOverride ? overrideId(cluster) : recoveryId(cluster));
  const request = isRestore ? restore && restoreSnapshotRequest(restore) : recovery;
  if (!request) throw new StepError("the restore or recovery is no longer requested");
  const cause = isRestore ? "Restore" : followsPartner(cluster) ? "Failover" : "Recovery";
  const fields = {
    cause,
    volumes,
    request: { ...request, startedAt: timestamp(dependencies.clock.unixMs()) },
  } as const;
  if (promotion) return { ...fields, source: "Volume", ...promotion };
  const backup = survivor === undefined ? undefined : survivorBackup(cluster, request, survivor, false);
  const source = backup
    ? backupAsSource(dependencies, cluster, backup.metadata.name)
    : snapshotSource(restore?.status?.snapshot);
  return { ...fields, source: "Snapshot", ...source };
}

function backupAsSource(
  { informers }: ControllerDependencies,
  { metadata: { namespace } }: EtcdCluster,
  name: string,
): Pick<Seeding, "snapshot" | "parent"> {
  const backup = informers.backups.get(keyText({ namespace, name }));
  return snapshotSource(backup && { ...backup.status, storeRef: backup.spec.storeRef }, backup?.spec.member);
}

function snapshotSource(
  stored: Partial<RestoreSnapshot> | undefined,
  member?: string,
): Pick<Seeding, "snapshot" | "parent"> {
  const { storeRef, key, sha256, clusterID, revision } = stored ?? {};
  if (!storeRef || key === undefined) throw new StepError("the backup to restore is gone");
  const details = { ...(revision !== undefined && { revision }), ...(member !== undefined && { member }) };
  return {
    snapshot: { storeRef, key, ...(sha256 !== undefined && { sha256 }) },
    ...(clusterID && { parent: { clusterID, ...details } }),
  };
}
