import type {
  CoreV1Event,
  V1ConfigMap,
  EventsV1Event,
  V1Job,
  V1Lease,
  V1LimitRange,
  V1NetworkPolicy,
  V1Node,
  V1PersistentVolume,
  V1PersistentVolumeClaim,
  V1Pod,
  V1PodDisruptionBudget,
  V1Secret,
  V1Service,
  V1ServiceAccount,
  V1StatefulSet,
  V1StorageClass,
} from "@kubernetes/client-node";
import type { Stored } from "./kube-object.ts";
import { clusterScopedKind, namespacedKind, type ResourceKind } from "./resource-kind.ts";

/** The built-in Kubernetes kinds that the operator uses. */
export const podKind: ResourceKind<Stored<V1Pod>> = namespacedKind("v1", "Pod", "pods");
export const secretKind: ResourceKind<Stored<V1Secret>> = namespacedKind("v1", "Secret", "secrets");
export const configMapKind: ResourceKind<Stored<V1ConfigMap>> = namespacedKind("v1", "ConfigMap", "configmaps");
export const serviceKind: ResourceKind<Stored<V1Service>> = namespacedKind("v1", "Service", "services");
export const serviceAccountKind: ResourceKind<Stored<V1ServiceAccount>> = namespacedKind(
  "v1",
  "ServiceAccount",
  "serviceaccounts",
);
export const claimKind: ResourceKind<Stored<V1PersistentVolumeClaim>> = namespacedKind(
  "v1",
  "PersistentVolumeClaim",
  "persistentvolumeclaims",
);
export const statefulSetKind: ResourceKind<Stored<V1StatefulSet>> = namespacedKind(
  "apps/v1",
  "StatefulSet",
  "statefulsets",
);
export const jobKind: ResourceKind<Stored<V1Job>> = namespacedKind("batch/v1", "Job", "jobs");
export const disruptionBudgetKind: ResourceKind<Stored<V1PodDisruptionBudget>> = namespacedKind(
  "policy/v1",
  "PodDisruptionBudget",
  "poddisruptionbudgets",
);
export const networkPolicyKind: ResourceKind<Stored<V1NetworkPolicy>> = namespacedKind(
  "networking.k8s.io/v1",
  "NetworkPolicy",
  "networkpolicies",
);
export const limitRangeKind: ResourceKind<Stored<V1LimitRange>> = namespacedKind("v1", "LimitRange", "limitranges");
export const leaseKind: ResourceKind<Stored<V1Lease>> = namespacedKind("coordination.k8s.io/v1", "Lease", "leases");
export const eventKind: ResourceKind<Stored<EventsV1Event>> = namespacedKind("events.k8s.io/v1", "Event", "events");
/** The Event kind of the core API. The built-in `view` role may list events only through this API. */
export const coreEventKind: ResourceKind<Stored<CoreV1Event>> = namespacedKind("v1", "Event", "events");

/**
 * The Deployment kind, which the operator does not watch. It is used for archivers, which copy a cluster's changes to a
 * backup store.
 */
export const deploymentKind: ResourceKind = namespacedKind("apps/v1", "Deployment", "deployments");

/** The kinds that the operator reads only if it is allowed to. */
export const nodeKind: ResourceKind<Stored<V1Node>> = clusterScopedKind("v1", "Node", "nodes");
export const volumeKind: ResourceKind<Stored<V1PersistentVolume>> = clusterScopedKind(
  "v1",
  "PersistentVolume",
  "persistentvolumes",
);

/** The kinds that only the plugin reads. */
export const namespaceKind: ResourceKind = clusterScopedKind("v1", "Namespace", "namespaces");
export const storageClassKind: ResourceKind<Stored<V1StorageClass>> = clusterScopedKind(
  "storage.k8s.io/v1",
  "StorageClass",
  "storageclasses",
);
export const priorityClassKind: ResourceKind = clusterScopedKind(
  "scheduling.k8s.io/v1",
  "PriorityClass",
  "priorityclasses",
);

/** cert-manager's Certificate kind. The operator never watches it, because cert-manager may not be installed. */
export const certificateKind: ResourceKind = namespacedKind("cert-manager.io/v1", "Certificate", "certificates");
