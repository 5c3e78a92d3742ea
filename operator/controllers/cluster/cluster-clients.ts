import { secretText } from "../../certificates/secret-data.ts";
import type { MemberClients, MemberTls } from "../../etcd/endpoint-clients.ts";
import { withPeerTls, type PeerRequest } from "../../etcd/peer-request.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, clientServiceName } from "../../types/names.ts";
import { certificateSecret, type StoredSecret } from "../tls/certificate-secret.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { keyText } from "../../kube/object-key.ts";
import { ownOrOwnerless } from "../own-object.ts";

/** Returns etcd clients for a cluster's members. Over TLS they present the operator's certificate, if it has one. */
export function clusterClients(
  { members, informers }: Pick<ControllerDependencies, "members" | "informers">,
  cluster: EtcdCluster,
): MemberClients {
  const tls = operatorIdentity({ informers }, cluster);
  return tls ? members.withTls(tls) : members;
}

/** Returns the function that sends requests to the peer ports of a cluster's members. */
export function clusterPeers(
  { requestPeer, informers }: Pick<ControllerDependencies, "requestPeer" | "informers">,
  cluster: EtcdCluster,
): PeerRequest {
  return withPeerTls(requestPeer, operatorIdentity({ informers }, cluster));
}

/**
 * Returns the means to call the partner's members, or undefined while the operator has no certificate. A server must
 * prove by the cluster's CA that it is the partner, so a spec cannot point the operator at another tenant's members.
 */
export function partnerAccess(
  { members, requestPeer, informers }: Pick<ControllerDependencies, "members" | "requestPeer" | "informers">,
  cluster: EtcdCluster,
  partnerName: string,
): { readonly members: MemberClients; readonly requestPeer: PeerRequest } | undefined {
  const { namespace, name } = cluster.metadata;
  const secret = informers.secrets.get(keyText({ namespace, name: certificateSecretName(name, "Operator") }));
  // Retained volumes keep the former cluster's Secret. The site must see its partner before it advises their adoption.
  const own = identityIn(ownOrOwnerless(cluster, name, secret), cluster);
  const tls = own && { ...own, version: `${own.version}/${partnerName}`, serverName: clientServiceName(partnerName) };
  return tls && { members: members.withTls(tls), requestPeer: withPeerTls(requestPeer, tls) };
}

/**
 * The operator's parsed TLS identity (its certificate, key and CA) for each version of a Secret in the informer. It is
 * cached because clients reuse the TLS state that they have built from an identity.
 */
const identities = new WeakMap<StoredSecret, MemberTls | undefined>();

function operatorIdentity(
  dependencies: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
): MemberTls | undefined {
  return identityIn(certificateSecret(dependencies, cluster, "Operator"), cluster);
}

function identityIn(secret: StoredSecret | undefined, cluster: EtcdCluster): MemberTls | undefined {
  if (secret && !identities.has(secret)) identities.set(secret, parseIdentity(secret, cluster));
  return secret && identities.get(secret);
}

function parseIdentity({ metadata, data }: StoredSecret, cluster: EtcdCluster): MemberTls | undefined {
  const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((name) => secretText(data, name));
  if (ca === undefined || cert === undefined || key === undefined) return undefined;
  return {
    version: `${metadata.uid}/${metadata.resourceVersion}`,
    ca: Buffer.from(ca),
    cert: Buffer.from(cert),
    key: Buffer.from(key),
    // The operator connects to members by IP address, so it verifies their certificates against the Service's name.
    serverName: clientServiceName(cluster.metadata.name),
  };
}
