import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { archiverName, archiverSelector, clientUrl, FIELD_MANAGER, LABELS, PORTS } from "../../types/names.ts";
import { OPERATOR_BINARY, timelineArguments } from "../jobs/backup-commands.ts";
import { withCertificate } from "./backup-job.ts";
import type { Container, Labels, PodTemplate, OwnedObjectMeta } from "../kubernetes-objects.ts";
import type { Platform } from "../platform.ts";
import { nodeFailureTolerations } from "../pod/node-failure-tolerations.ts";
import { withPodMetadata } from "../pod/pod-metadata.ts";
import { snapshotAccess, storePodLabels } from "../jobs/store-access.ts";
import { jobResources, POD_UID_ENV, storeJobPod } from "../jobs/store-job-pod.ts";
import { TLS_FOLDER } from "../tls/tls-mode.ts";
import { ownerReference } from "../owned-metadata.ts";

export interface Deployment {
  readonly apiVersion: "apps/v1";
  readonly kind: "Deployment";
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly replicas: 1;
    readonly revisionHistoryLimit: number;
    readonly selector: { readonly matchLabels: Labels };
    readonly template: PodTemplate;
  };
}

/** A schedule with `spec.archive`, and the objects that it references. The cluster must already have an ID. */
export interface ArchiverInputs {
  readonly schedule: EtcdBackupSchedule;
  readonly cluster: EtcdCluster;
  readonly store: EtcdBackupStore;
}

/** Lets the cluster autoscaler remove the pod's node despite the emptyDir, which holds nothing that must survive. */
const ANNOTATIONS = { "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes": "tmp" };

const STATE_PORT_AND_PROBE: Partial<Container> = {
  ports: [{ name: "state", containerPort: PORTS.metrics, protocol: "TCP" }],
  livenessProbe: {
    httpGet: { path: "/livez", port: "state" },
    periodSeconds: 10,
    timeoutSeconds: 5,
    failureThreshold: 12,
  },
};

/**
 * Builds the Deployment of a schedule's archiver, which continuously uploads a cluster's changes to the backup store.
 * The archiver runs in its own pod, so that neither the members nor the operator get the store's credentials. Two
 * concurrent archivers only write duplicates, so the default rolling update is safe. Unlike Recreate, it does not wait
 * for a pod that stays Terminating on a dead node.
 */
export function archiverDeployment(inputs: ArchiverInputs, platform: Platform): Deployment {
  const { schedule, cluster, store } = inputs;
  const { name, namespace } = schedule.metadata;
  const labels = {
    ...archiverSelector(name),
    [LABELS.managedBy]: FIELD_MANAGER,
    [LABELS.cluster]: cluster.metadata.name,
  };
  // The members' NetworkPolicy admits the pods that have the backup label.
  const podLabels = { ...labels, [LABELS.backup]: "", ...storePodLabels(store) };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: archiverName(name), namespace, labels, ownerReferences: [ownerReference(schedule)] },
    spec: {
      replicas: 1,
      revisionHistoryLimit: 2,
      selector: { matchLabels: archiverSelector(name) },
      template: {
        metadata: withPodMetadata({ labels: podLabels, annotations: ANNOTATIONS }, cluster.spec),
        spec: podSpec(inputs, platform),
      },
    },
  };
}

function podSpec({ schedule, cluster, store }: ArchiverInputs, platform: Platform): PodTemplate["spec"] {
  const { metadata, status } = cluster;
  const hasTls = (status?.tls?.mode ?? "Disabled") !== "Disabled";
  const baseAccess = snapshotAccess(store, "Write");
  const command = [
    OPERATOR_BINARY,
    "archive",
    ...baseAccess.args,
    `--endpoint=${clientUrl(metadata, hasTls)}`,
    ...(hasTls ? [`--tls-folder=${TLS_FOLDER}`] : []),
    ...timelineArguments(cluster, status?.clusterID ?? ""),
    `--period=${schedule.spec.archive?.period ?? ""}`,
    `--keep=${schedule.spec.archive?.keep ?? ""}`,
  ];
  const access = hasTls ? withCertificate(baseAccess, metadata.name) : baseAccess;
  const pod = storeJobPod(
    { name: "archiver", command, store, access, cluster: cluster.spec, resources: jobResources(store) },
    platform,
  );
  const containers = pod.containers.map((container) => ({
    ...container,
    ...STATE_PORT_AND_PROBE,
    env: [...(container.env ?? []), POD_UID_ENV],
  }));
  const tolerations = nodeFailureTolerations(pod.tolerations);
  return { ...pod, restartPolicy: "Always", terminationGracePeriodSeconds: 30, tolerations, containers };
}
