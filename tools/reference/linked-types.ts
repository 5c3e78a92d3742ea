import { isDeepStrictEqual } from "node:util";
import { NAME_REFERENCE } from "../../operator/types/schema/reference.ts";
import type { Schema } from "../../operator/types/schema/schema.ts";

const KUBERNETES = "https://kubernetes.io/docs/reference/kubernetes-api";

const podType = (name: string, anchor: string): string =>
  `[${name}](${KUBERNETES}/workload-resources/pod-v1/#${anchor})`;
const NETWORK_POLICY_PEER = `[NetworkPolicyPeer](${KUBERNETES}/policy-resources/network-policy-v1/#NetworkPolicySpec)`;

/**
 * The fields whose type is documented elsewhere, by path, and the link that the reference shows instead of their
 * fields. For a list, the link describes an item. A path that begins with a kind applies only to that kind.
 */
export const LINKED_TYPES: Readonly<Record<string, string>> = {
  "spec.access.clients": NETWORK_POLICY_PEER,
  "spec.access.metrics": NETWORK_POLICY_PEER,
  "spec.env[].valueFrom": podType("EnvVarSource", "environment-variables"),
  "spec.partner.peers": NETWORK_POLICY_PEER,
  "spec.scheduling.additionalPodAffinity": podType("PodAffinity", "PodAffinity"),
  "spec.scheduling.additionalPodAntiAffinity": podType("PodAntiAffinity", "PodAntiAffinity"),
  "spec.scheduling.nodeAffinity": podType("NodeAffinity", "NodeAffinity"),
  "spec.scheduling.tolerations": podType("Toleration", "scheduling"),
  "spec.template": "[EtcdCluster spec](etcdcluster.md#spec)",
  "EtcdBackupSchedule.spec.external": "[EtcdBackup external](etcdbackup.md#specexternal)",
  "EtcdBackupStore.spec.azure.caCertificateRef": "[S3 caCertificateRef](#specs3)",
  "EtcdBackupStore.spec.azure.proxy": "[S3 proxy](#specs3)",
  "EtcdBackupStore.spec.jobs.inheritedMetadata":
    "[EtcdCluster inheritedMetadata](etcdcluster.md#specinheritedmetadata)",
  "EtcdBackupStore.spec.jobs.podSecurityContext":
    "[EtcdCluster podSecurityContext](etcdcluster.md#specpodsecuritycontext)",
  "EtcdBackupStore.spec.jobs.resources": "[EtcdCluster resources](etcdcluster.md#specresources)",
};

/** Returns the link that stands for a field's own fields, or undefined if the page lists them. */
export function linkedType(kind: string, path: string, schema: Schema): string | undefined {
  const isReference = isDeepStrictEqual((schema.items ?? schema).properties, NAME_REFERENCE.properties);
  return isReference ? "[reference](README.md#references)" : (LINKED_TYPES[`${kind}.${path}`] ?? LINKED_TYPES[path]);
}
