import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import {
  claimName,
  FETCH_CONTAINER,
  FIELD_MANAGER,
  LABELS,
  RESTORE_COMPONENT,
  restoreJobName,
  HIGHEST_REVISION_VARIABLE,
} from "../../types/names.ts";
import {
  DATA_FOLDER,
  fetchCommand,
  FETCHED_FOLDER,
  restoreCommand,
  type StoredSnapshot,
} from "../jobs/backup-commands.ts";
import { jobLimits } from "../jobs/job-limits.ts";
import type { Job, Labels, PodSpec } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import { memberImage } from "../pod/member-image.ts";
import { memberResources } from "../pod/member-resources.ts";
import type { Platform } from "../platform.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { snapshotAccess, storePodLabels } from "../jobs/store-access.ts";
import { jobResources, storeJobPod, volumeStoreSecurity } from "../jobs/store-job-pod.ts";
import { ownedMetadata } from "../owned-metadata.ts";
import { seedVolumeAffinity } from "../pod/placement.ts";
import { restoredOrdinal, type UsedRevisions } from "../../types/restore/seed-snapshot.ts";

/** A snapshot to restore, and the store that holds it. */
export interface RestoreSource extends StoredSnapshot {
  readonly store: EtcdBackupStore;
  /** Set if the revision jumps. */
  readonly used?: UsedRevisions | undefined;
}

/**
 * Builds the Job that restores a snapshot to the volume of a cluster's first member, before that member's pod exists.
 * The members therefore never access the store, and the store and its Secret can be deleted as soon as the Job has
 * finished.
 */
export function restoreJob(cluster: EtcdCluster, source: RestoreSource, platform: Platform): Job {
  const { name } = cluster.metadata;
  const labels: Labels = {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: name,
    [LABELS.component]: RESTORE_COMPONENT,
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: name,
  };
  const pod = restorePod(cluster, source, platform);
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { ...ownedMetadata(cluster, restoreJobName(name)), labels },
    spec: {
      ...jobLimits(),
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(source.store) } }, cluster.spec),
        spec: { ...pod, ...seedVolumeAffinity(cluster.spec.scheduling) },
      },
    },
  };
}

/**
 * Builds the pod of a restore. The volume, and later the member, may become bound to this pod's node. The pod therefore
 * has the member's node constraints and resource requests.
 *
 * The members' image writes the data, because it must read the data afterwards. Any user who may restore into a cluster
 * can choose that image, so it never mounts the store's credentials: the operator's own image fetches the snapshot. A
 * ServiceAccount applies to the whole pod, so if the store needs one, the operator's image runs both steps.
 */
export function restorePod(
  cluster: Pick<EtcdCluster, "metadata" | "spec" | "status">,
  source: RestoreSource,
  platform: Platform,
): PodSpec {
  const { metadata, spec } = cluster;
  const access = snapshotAccess(source.store, "Read");
  const memberRequirements = memberResources(spec);
  const resources = jobResources(source.store) ?? memberRequirements;
  const command = fetchCommand(source, access, source.used?.clusters);
  const pod = storeJobPod(
    { name: FETCH_CONTAINER, command, store: source.store, access, cluster: spec, resources, mountsMemberVolume: true },
    platform,
  );
  const fetchedMount = { name: "fetched", mountPath: FETCHED_FOLDER } as const;
  const dataMount = { name: DATA_VOLUME, mountPath: DATA_FOLDER };
  const highestRevisionEnv = { name: HIGHEST_REVISION_VARIABLE, value: String(source.used?.highest ?? 0) };
  const image = restoreImage(spec, source.store, platform);
  // The fetch runs as the user that wrote the backups, which works even if the store's volume ignores fsGroup. The
  // members' user reads the fetched copy through the pod's group.
  const { runAsUser, runAsGroup } = volumeStoreSecurity(source.store, platform) ?? {};
  const fetchIds = { ...(runAsUser !== undefined && { runAsUser }), ...(runAsGroup !== undefined && { runAsGroup }) };
  return {
    ...pod,
    initContainers: pod.containers.map((fetch) => ({
      ...fetch,
      securityContext: { ...fetch.securityContext, ...fetchIds },
      volumeMounts: [...fetch.volumeMounts, fetchedMount],
    })),
    containers: pod.containers.map((fetch) => ({
      ...fetch,
      name: RESTORE_COMPONENT,
      image,
      command: restoreCommand(cluster, source),
      ...(memberRequirements && { resources: memberRequirements }),
      ...(source.used && { env: [...(fetch.env ?? []), highestRevisionEnv] }),
      volumeMounts: [dataMount, { name: "tmp", mountPath: "/tmp" }, { ...fetchedMount, readOnly: true }],
    })),
    volumes: [
      { name: DATA_VOLUME, persistentVolumeClaim: { claimName: claimName(metadata.name, restoredOrdinal(cluster)) } },
      ...pod.volumes,
      { name: fetchedMount.name, emptyDir: {} },
    ],
  };
}

/** Returns the image that writes the data of a restore. `restorePod` gives the reasons. */
export function restoreImage(
  spec: Pick<EtcdClusterSpec, "image" | "version">,
  store: EtcdBackupStore,
  platform: Platform,
): string {
  return snapshotAccess(store, "Read").serviceAccountName === undefined ? memberImage(spec, platform) : platform.image;
}
