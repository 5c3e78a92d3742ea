import type { JobSpace } from "../../types/jobs/job-space.ts";
import { LABELS, PORTS, PROGRESS_PORT_VARIABLE, RESTORE_COMPONENT, SPACE_LIMIT_VARIABLE } from "../../types/names.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { Container, Job, PodSpec, Volume, VolumeMount } from "../kubernetes-objects.ts";
import { POD_UID_ENV } from "./store-job-pod.ts";

const SCRATCH_VOLUME = "scratch";
/** GKE does not provision a smaller Hyperdisk, and does not round a claim up. */
const MIN_SCRATCH_GIB = 4;

/**
 * Completes a Job that holds a snapshot. It serves its progress, and gets either the store's scratch volume or the
 * limit of its pod's disk.
 */
export function snapshotJob(job: Job, store: EtcdBackupStore, space: JobSpace): Job {
  const { template } = job.spec;
  const pod = mapContainers(template.spec, (container) => withVariables(container, space));
  return { ...job, spec: { ...job.spec, template: { ...template, spec: withScratch(pod, store, space) } } };
}

function withVariables(container: Container, { minBytes, limitBytes }: JobSpace): Container {
  // The restore container writes to a member's volume. An upload of a known size would overestimate what it needs.
  const isExempt = container.name === RESTORE_COMPONENT || (container.name === "upload" && minBytes > 0);
  const limit = isExempt || limitBytes === undefined ? [] : [{ name: SPACE_LIMIT_VARIABLE, value: String(limitBytes) }];
  return {
    ...container,
    env: [
      ...(container.env ?? []),
      { name: PROGRESS_PORT_VARIABLE, value: String(PORTS.health) },
      POD_UID_ENV,
      ...limit,
    ],
  };
}

/**
 * Mounts a folder of one generic ephemeral volume in place of each emptyDir. Kubernetes deletes its claim with the pod.
 * The pod still lists the emptyDirs, because they keep the cluster autoscaler from removing its node.
 */
function withScratch(pod: PodSpec, { spec }: EtcdBackupStore, { volumeBytes }: JobSpace): PodSpec {
  if (!spec.jobs?.scratch) return pod;
  const { storageClassName, size = `${String(Math.max(MIN_SCRATCH_GIB, volumeBytes / 2 ** 30))}Gi` } =
    spec.jobs.scratch;
  const folders = new Set(pod.volumes.filter((volume) => "emptyDir" in volume).map(({ name }) => name));
  const move = (mount: VolumeMount): VolumeMount =>
    folders.has(mount.name) ? { ...mount, name: SCRATCH_VOLUME, subPath: mount.name } : mount;
  const scratch: Volume = {
    name: SCRATCH_VOLUME,
    ephemeral: {
      volumeClaimTemplate: {
        // The claim lacks the cluster's labels, so that nothing mistakes it for a member's.
        metadata: { labels: { [LABELS.name]: "kvorum", [LABELS.component]: SCRATCH_VOLUME } },
        spec: {
          accessModes: ["ReadWriteOnce"],
          volumeMode: "Filesystem",
          ...(storageClassName !== undefined && { storageClassName }),
          resources: { requests: { storage: String(size) } },
        },
      },
    },
  };
  return {
    ...mapContainers(pod, (container) => ({ ...container, volumeMounts: container.volumeMounts.map(move) })),
    volumes: [...pod.volumes, scratch],
  };
}

function mapContainers(pod: PodSpec, change: (container: Container) => Container): PodSpec {
  const { initContainers, containers } = pod;
  return {
    ...pod,
    ...(initContainers && { initContainers: initContainers.map(change) }),
    containers: containers.map(change),
  };
}
