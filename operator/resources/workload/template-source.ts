import type { EtcdClusterSpec } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { templateHash } from "./template-hash.ts";

/** Who changed the template of a cluster's pods last: its own spec, or another operator. */
export type RolloutCause = "Spec" | "Operator";

/** The spec's fields that the hash leaves out. */
type UnhashedField =
  // `templateChange` compares the quota that follows from the storage.
  | "storage"
  // These reach the template only through the TLS mode and `status.life`, which are hashed.
  | "tls"
  | "auth"
  | "bootstrap"
  | "recovery"
  // These do not affect the template.
  | "replicas"
  | "maintenance"
  | "disruption"
  | "service"
  | "access"
  | "deletionPolicy"
  | "finalBackup"
  | "paused";

/**
 * What a pod template was made of, for an annotation: the generation of the spec, and a short name of the parts of it that
 * go into the template.
 */
export function templateSource(
  { metadata: { generation = 0 }, spec, status }: EtcdCluster,
  tlsMode: TlsMode = "Disabled",
): string {
  const { image, version, server, resources, scheduling, ...optional } = hashedFields(spec);
  // Another life is another wish, too, and so is each step of the way to TLS: no upgrade has to wait for it.
  const transitions = [
    ...(status?.life === undefined ? [] : [status.life]),
    ...(tlsMode === "Disabled" ? [] : [tlsMode]),
  ];
  const added = Object.values(optional).filter((value) => value !== undefined);
  const specHash = templateHash([image, version ?? "", server, resources ?? "", scheduling, ...transitions, ...added]);
  return `${[String(generation), ...transitions].join(".")}/${specHash}`;
}

/**
 * Whether a template was made of what the spec says now. The same generation is the same spec, also where a newer
 * definition of the kind fills in more defaults; another one may differ in what no template knows, such as its replicas.
 */
export function matchesTemplateSource(cluster: EtcdCluster, source: string, tlsMode?: TlsMode): boolean {
  const [generation, specHash] = templateSource(cluster, tlsMode).split("/");
  const [recordedGeneration, recordedHash] = source.split("/");
  return generation === recordedGeneration || specHash === recordedHash;
}

/**
 * The compiler rejects a spec field that is neither here nor in `UnhashedField`. Add a new field last. It is hashed only
 * if it is set, so an optional field leaves the hashes of existing StatefulSets unchanged.
 */
function hashedFields(spec: EtcdClusterSpec): Record<Exclude<keyof EtcdClusterSpec, UnhashedField>, unknown> {
  const { image, version, server, resources, scheduling, podMetadata } = spec;
  return { image, version, server, resources, scheduling, podMetadata };
}
