import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, clientHost, clientUrl, PORTS } from "../../types/names.ts";
import type { ConfigMap } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";
import { memberEndpointsEntry } from "./member-endpoints.ts";

/** The current settings with which clients connect to the members. */
export interface ConnectionState {
  /** Whether the members require TLS. */
  readonly hasTls: boolean;
  /** The CA certificates that clients trust, as PEM. Undefined until every member accepts TLS. */
  readonly ca: string | undefined;
  /** The ordinals of the members whose URLs are published. */
  readonly ordinals: readonly number[];
}

/**
 * Builds the ConfigMap with a cluster's non-secret connection settings, in the formats that applications commonly
 * accept.
 */
export function connectionConfig(cluster: EtcdCluster, { hasTls, ca, ordinals }: ConnectionState): ConfigMap {
  const { metadata } = cluster;
  const host = clientHost(metadata);
  const port = String(PORTS.client);
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    // The ConfigMap has the same name as the Secret with the applications' certificate.
    metadata: ownedMetadata(cluster, certificateSecretName(metadata.name, "Connection")),
    data: {
      endpoints: clientUrl(metadata, hasTls),
      ...memberEndpointsEntry(metadata, ordinals, hasTls),
      address: `${host}:${port}`,
      host,
      port,
      ...(ca !== undefined && { "ca.crt": ca }),
    },
  };
}
