import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { claimName, FIELD_MANAGER, LABELS, RESTORE_COMPONENT } from "../../types/names.ts";
import {
  APPEND_CONTAINER,
  APPEND_TASK_ANNOTATION,
  appendJobName,
  appendTaskId,
  type AppendTask,
} from "../../types/restore/archive-tail.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import { DATA_FOLDER, OPERATOR_BINARY, timelineArguments } from "../jobs/backup-commands.ts";
import { jobLimits } from "../jobs/job-limits.ts";
import { snapshotAccess, storePodLabels } from "../jobs/store-access.ts";
import { jobResources, storeJobPod } from "../jobs/store-job-pod.ts";
import type { Job, Labels, PodSpec } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";
import type { Platform } from "../platform.ts";
import { nodeFailureTolerations } from "../pod/node-failure-tolerations.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { withClaim } from "./backup-job.ts";

/** Fewer retries than other Jobs get, because the cluster is stopped meanwhile. */
const RETRIES = 2;

/** Builds the Job that appends from a stopped member's volume to an archive, during an in-place restore or a recovery. */
export function appendJob(cluster: EtcdCluster, store: EtcdBackupStore, task: AppendTask, platform: Platform): Job {
  const { name } = cluster.metadata;
  const labels: Labels = {
    [LABELS.name]: "kvorum",
    [LABELS.instance]: name,
    [LABELS.component]: RESTORE_COMPONENT,
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: name,
  };
  const annotations = { [APPEND_TASK_ANNOTATION]: `${taskPrefix(cluster)}${appendTaskId(task)}` };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { ...ownedMetadata(cluster, appendJobName(name)), labels, annotations },
    spec: {
      ...jobLimits(APPEND_CONTAINER),
      backoffLimit: RETRIES,
      template: {
        metadata: withPodMetadata({ labels: { ...labels, ...storePodLabels(store) } }, cluster.spec),
        spec: appendPod(cluster, store, task, platform),
      },
    },
  };
}

/** Returns the `appendTaskId` in a Job's annotations, unless the Job belongs to an earlier restore. */
export function taskIdOfJob(cluster: EtcdCluster, annotations: Labels | undefined): string | undefined {
  const [value, prefix] = [annotations?.[APPEND_TASK_ANNOTATION], taskPrefix(cluster)];
  return value?.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}

function taskPrefix({ status }: EtcdCluster): string {
  return `${status?.restoring?.restoreUID ?? ""}/`;
}

function appendPod(cluster: EtcdCluster, store: EtcdBackupStore, task: AppendTask, platform: Platform): PodSpec {
  const { metadata, spec, status } = cluster;
  const access = withClaim(snapshotAccess(store, "Write"), claimName(metadata.name, task.ordinal));
  const command = [
    OPERATOR_BINARY,
    "archive-append",
    ...access.args,
    ...timelineArguments(cluster, status?.restoring?.formerClusterID ?? ""),
    `--data-dir=${DATA_FOLDER}`,
    ...(task.committedRevision === undefined ? [] : [`--committed-revision=${String(task.committedRevision)}`]),
  ];
  const resources = jobResources(store);
  const pod = storeJobPod(
    { name: APPEND_CONTAINER, command, store, access, cluster: spec, resources, mountsMemberVolume: true },
    platform,
  );
  return { ...pod, tolerations: nodeFailureTolerations(pod.tolerations) };
}
