import { certificateSecretName, clientServiceName } from "#/operator/types/names.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { secretBytes } from "#/operator/types/secret-bytes.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import type { Secret } from "./kube-objects.ts";
import type { NamespaceObjects } from "./namespace-objects.ts";

/** Returns client TLS settings from a certificate Secret. `serverName` allows connecting to members by IP address. */
export function clientCertificate({ data }: Secret, serverName: string): ClientTls {
  const field = (name: string): Buffer => secretBytes(data, name) ?? Buffer.alloc(0);
  return { ca: field("ca.crt"), cert: field("tls.crt"), key: field("tls.key"), serverName };
}

/**
 * Returns the TLS settings that an application gets from the cluster's connection Secret. Returns undefined until all
 * members accept TLS, or if the Secret does not exist.
 */
export async function applicationTls(
  objects: NamespaceObjects,
  { metadata: { name }, status }: EtcdCluster,
): Promise<ClientTls | undefined> {
  if ((status?.tls?.mode ?? "Disabled") === "Disabled") return undefined;
  const secret = await objects.secret(certificateSecretName(name, "Connection"));
  return secret && clientCertificate(secret, clientServiceName(name));
}
