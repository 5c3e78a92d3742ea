import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, clientHost, clientUrl, PORTS } from "../../types/names.ts";
import type { ConfigMap } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** How clients reach the members now. */
export interface ConnectionState {
  /** Whether all of them want TLS. */
  readonly hasTls: boolean;
  /** Whom clients trust, as PEM; undefined as long as not every member takes TLS. */
  readonly ca: string | undefined;
}

/** What applications have to know of a cluster and is no secret, in the forms in which programs take it. */
export function connectionConfig(cluster: EtcdCluster, { hasTls, ca }: ConnectionState): ConfigMap {
  const { metadata } = cluster;
  const host = clientHost(metadata);
  const port = String(PORTS.client);
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    // Beside the Secret with a certificate, which has the same name.
    metadata: ownedMetadata(cluster, certificateSecretName(metadata.name, "Connection")),
    data: {
      endpoints: clientUrl(metadata, hasTls),
      address: `${host}:${port}`,
      host,
      port,
      ...(ca !== undefined && { "ca.crt": ca }),
    },
  };
}
