import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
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
import { DEADLINE_SECONDS, jobLimits } from "../jobs/job-limits.ts";
import type { Job, Labels, PodSpec } from "../kubernetes-objects.ts";
import { DATA_VOLUME } from "../storage/member-claim.ts";
import { memberImage } from "../pod/member-image.ts";
import { memberResources } from "../pod/member-resources.ts";
import type { Platform } from "../platform.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { snapshotAccess, storePodLabels } from "../jobs/store-access.ts";
import { jobResources, storeJobPod } from "../jobs/store-job-pod.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** A snapshot to begin with, and the store that it is in. */
export interface RestoreSource extends StoredSnapshot {
  readonly store: EtcdBackupStore;
}

/**
 * Tells Kubernetes to fill the volume of a cluster's first member with a snapshot, before there is a pod of that member. So
 * no member ever knows the store: it may go, and its Secret with it, as soon as the Job is done.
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
      // Another image may be too old to notice that it has stalled.
      ...(pod.containers.some(({ image }) => image !== platform.image) && { activeDeadlineSeconds: DEADLINE_SECONDS }),
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(source.store) } }, cluster.spec),
        spec: pod,
      },
    },
  };
}

/**
 * Its node may become the volume's, and then the member's: it is one that may have the member, and has the room that the
 * member asks for. The members' image makes the data, which it has to read afterwards. Whoever may restore into a cluster
 * chooses that image, so it never gets at the store: the operator's own fetches the snapshot. A ServiceAccount is the whole
 * pod's, so where the store needs one, the operator's image does both.
 */
export function restorePod(
  cluster: Pick<EtcdCluster, "metadata" | "spec" | "status">,
  source: RestoreSource,
  platform: Platform,
): PodSpec {
  const { metadata, spec, status } = cluster;
  const access = snapshotAccess(source.store, "Read");
  const memberRequirements = memberResources(spec);
  const resources = jobResources(source.store) ?? memberRequirements;
  const command = fetchCommand(source, access);
  const pod = storeJobPod({ name: FETCH_CONTAINER, command, access, cluster: spec, resources }, platform);
  const fetchedMount = { name: "fetched", mountPath: FETCHED_FOLDER } as const;
  const dataMount = { name: DATA_VOLUME, mountPath: DATA_FOLDER };
  const highestRevisionEnv = { name: HIGHEST_REVISION_VARIABLE, value: String(status?.highestRevision ?? 0) };
  return {
    ...pod,
    initContainers: pod.containers.map((fetch) => ({ ...fetch, volumeMounts: [...fetch.volumeMounts, fetchedMount] })),
    containers: pod.containers.map((fetch) => ({
      ...fetch,
      name: RESTORE_COMPONENT,
      image: access.serviceAccountName === undefined ? memberImage(spec, platform) : platform.image,
      command: restoreCommand(cluster, source),
      ...(memberRequirements && { resources: memberRequirements }),
      ...(status?.restoring && { env: [...(fetch.env ?? []), highestRevisionEnv] }),
      volumeMounts: [dataMount, { name: "tmp", mountPath: "/tmp" }, { ...fetchedMount, readOnly: true }],
    })),
    volumes: [
      { name: DATA_VOLUME, persistentVolumeClaim: { claimName: claimName(metadata.name, 0) } },
      ...pod.volumes,
      { name: fetchedMount.name, emptyDir: {} },
    ],
  };
}
