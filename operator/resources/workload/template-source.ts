import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import { takeOverTls } from "../../types/cluster/takeover-state.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { templateHash } from "./template-hash.ts";

/**
 * The cause of the last change to a cluster's pod template: the cluster's own spec, or a change of the operator itself.
 */
export type RolloutCause = "Spec" | "Operator";

/** The spec's fields that the hash leaves out. */
type UnhashedField =
  // `templateChange` separately compares the quota, which is derived from the storage size.
  | "storage"
  // These fields affect the template only through the TLS mode and `status.life`, which are hashed.
  | "tls"
  | "auth"
  | "bootstrap"
  | "recovery"
  // `templateChange` separately compares whether the pods mount a policy. Its entries must restart nothing.
  | "limits"
  | "audit"
  // The operator patches these entries into the running pods.
  | "inheritedMetadata"
  // These do not affect the template.
  | "replicas"
  | "maintenance"
  | "autoReplace"
  | "disruption"
  | "service"
  | "access"
  | "connectionUser"
  | "deletionPolicy"
  | "finalBackup"
  | "ignoreSuccessor"
  | "paused";

/**
 * Returns the annotation value that identifies the inputs of a pod template: the spec's generation, and a hash of the
 * spec fields that affect the template. Both parts also include the TLS mode and `status.life`, which changes with each
 * in-place restore.
 */
export function templateSource(
  { metadata: { generation = 0 }, spec, status }: EtcdCluster,
  tlsMode: TlsMode = "Disabled",
): string {
  const { image, version, server, resources, scheduling, ...optionalFields } = hashedFields(spec);
  // An in-place restore, each step of a TLS mode change and the end of a takeover count as spec changes too, so that
  // their rollouts do not wait in the queue for operator upgrades.
  const transitions = [
    ...(status?.life === undefined ? [] : [status.life]),
    ...(tlsMode === "Disabled" ? [] : [tlsMode]),
    ...(status && takeOverTls({ status })?.peerURLs ? ["TakeOver"] : []),
  ];
  const optionalValues = Object.values(optionalFields).filter((value) => value !== undefined);
  const specHash = templateHash([
    image,
    version ?? "",
    server,
    resources ?? "",
    scheduling,
    ...transitions,
    ...optionalValues,
  ]);
  return `${[String(generation), ...transitions].join(".")}/${specHash}`;
}

/**
 * Checks whether a template was built from the current spec. An equal generation means an equal spec, even if a newer
 * CRD fills in more defaults. A different generation also matches if only fields outside the template have changed,
 * such as `replicas`.
 */
export function matchesTemplateSource(cluster: EtcdCluster, source: string, tlsMode?: TlsMode): boolean {
  const [generation, specHash] = templateSource(cluster, tlsMode).split("/");
  const [recordedGeneration, recordedHash] = source.split("/");
  return generation === recordedGeneration || specHash === recordedHash;
}

/**
 * Returns the spec fields that are hashed. The compiler rejects a spec field that is neither here nor in
 * `UnhashedField`. Add a new field last. It is hashed only if it is set, so an optional field leaves the hashes of
 * existing StatefulSets unchanged.
 */
function hashedFields(spec: EtcdClusterSpec): Record<Exclude<keyof EtcdClusterSpec, UnhashedField>, unknown> {
  const { image, version, server, resources, scheduling, podMetadata, podSecurityContext, env } = spec;
  const serviceAccount = spec.serviceAccount?.name;
  return {
    image,
    version,
    server,
    resources,
    scheduling,
    podMetadata,
    podSecurityContext,
    env,
    serviceAccount,
    partner: spec.partner && { partner: spec.partner.name, ...(spec.partner.hosts && { hosts: spec.partner.hosts }) },
  };
}
