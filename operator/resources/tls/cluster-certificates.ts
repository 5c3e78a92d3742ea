import { providedSecretName } from "../../types/cluster/provided-secret.ts";
import { borrowedCommonName, takeOverTls } from "../../types/cluster/takeover-state.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import {
  certificateSecretName,
  clientServiceName,
  clientUrl,
  memberSecretName,
  peerHostSuffix,
  podName,
} from "../../types/names.ts";
import type { CertificatePurpose } from "../../types/names.ts";
import { CONNECTION_NAME_PREFIX, MEMBER_NAME_PREFIX, ROOT_USER } from "../../types/user/user-names.ts";
import type { MemberSecrets } from "./member-secrets.ts";

/** The desired state of a Secret with a certificate: its purpose, its subject and its hosts. */
export interface DesiredCertificate {
  readonly purpose: CertificatePurpose;
  readonly secret: string;
  /** The member's ordinal, if the certificate belongs to a single member. */
  readonly ordinal?: number;
  /**
   * The certificate's common name. If authentication is enabled, it is the user name of a client that presents the
   * certificate.
   */
  readonly commonName: string;
  /** If true, `commonName` is written as the organizational unit instead, so the certificate authenticates no user. */
  readonly isAnonymous?: boolean;
  /** The DNS names and IP addresses of the server that presents the certificate. A client needs none. */
  readonly hosts: readonly string[];
  /** The user-provided Secret that the certificate is copied from. Undefined if the operator issues the certificate. */
  readonly providedSecret?: string;
  /** Additional entries of the Secret, such as the endpoints. */
  readonly extraData: Readonly<Record<string, string>>;
}

/** Returns the distinguished name of a certificate. */
export function certificateSubject({ commonName, isAnonymous = false }: DesiredCertificate): string {
  return `${isAnonymous ? "OU" : "CN"}=${commonName}`;
}

/** The default DNS domain of a Kubernetes cluster. */
const CLUSTER_DOMAIN = "cluster.local";

/**
 * In a takeover, the CA of the old members' peers signs the applications' certificate. etcd's peer port refuses a
 * certificate whose addresses do not include the caller's, and its client port does not compare them (etcd
 * transport/listener_tls.go, checkCertSAN).
 */
const NO_CALLER_ADDRESS = "0.0.0.0";

/** Returns the common name of a cluster's members. */
export function memberCommonName(cluster: string): string {
  return `${MEMBER_NAME_PREFIX}${cluster}`;
}

/**
 * Returns the common names that members accept on their peer ports. Checking the CA is not enough, because it also
 * signs the certificates of applications.
 */
export function allowedPeerNames(cluster: string): readonly string[] {
  return [memberCommonName(cluster), ROOT_USER];
}

/** Returns the certificate of a cluster's CA. */
export function caCertificate({ metadata: { name, namespace } }: EtcdCluster): DesiredCertificate {
  const secret = certificateSecretName(name, "Authority");
  return { purpose: "Authority", secret, commonName: `Kvorum ${namespace}/${name}`, hosts: [], extraData: {} };
}

/**
 * Returns all certificates of a cluster, with the CA first if the cluster has one. `externalHosts` are the hosts at
 * which clients outside Kubernetes reach the members.
 */
export function clusterCertificates(
  cluster: EtcdCluster,
  externalHosts: readonly string[] = [],
  { hasShared, ordinals }: MemberSecrets = { hasShared: true, ordinals: [] },
  domain = CLUSTER_DOMAIN,
): readonly DesiredCertificate[] {
  const { name } = cluster.metadata;
  const buildCertificate = (
    purpose: CertificatePurpose,
    commonName: string,
    overrides: Partial<Pick<DesiredCertificate, "secret" | "hosts" | "extraData">> = {},
  ): DesiredCertificate => ({
    purpose,
    secret: certificateSecretName(name, purpose),
    commonName,
    hosts: [],
    extraData: {},
    ...overrides,
  });
  // All members share one common name. It grants access to the peer ports, and running members accept no other name for
  // a member. The hosts identify the individual member.
  const memberCertificate = (secret: string, pod: string): DesiredCertificate =>
    buildCertificate("Members", borrowedCommonName(cluster) ?? memberCommonName(name), {
      secret,
      hosts: [...memberHosts(cluster, pod, domain), ...externalHosts],
    });
  const certificates = [
    caCertificate(cluster),
    ...(hasShared ? [memberCertificate(certificateSecretName(name, "Members"), "*")] : []),
    ...ordinals.map((ordinal) => ({
      ...memberCertificate(memberSecretName(name, ordinal), podName(name, ordinal)),
      ordinal,
    })),
    buildCertificate("Operator", ROOT_USER),
    // Taking a snapshot requires the role root. The user root always exists if authentication is enabled, even when
    // there is no quorum to add another user.
    buildCertificate("Backup", ROOT_USER),
    buildCertificate("Connection", `${CONNECTION_NAME_PREFIX}${name}`, {
      hosts: takeOverTls(cluster)?.peerURLs ? [NO_CALLER_ADDRESS] : [],
      extraData: { endpoints: clientUrl(cluster.metadata, true) },
    }),
  ];
  return cluster.spec.tls?.secrets
    ? certificates.flatMap((certificate) => asProvided(cluster, certificate))
    : certificates;
}

/**
 * Returns the user-provided variant of a certificate, or an empty list if the spec names no Secret for it. A
 * user-provided members' certificate needs to cover only the hosts that the operator, Jobs, peers and applications
 * connect to.
 */
function asProvided(cluster: EtcdCluster, certificate: DesiredCertificate): readonly DesiredCertificate[] {
  const providedSecret = providedSecretName(cluster, certificate.purpose);
  if (providedSecret === undefined) return [];
  const { metadata, spec } = cluster;
  const service = clientServiceName(metadata.name);
  const hosts = [
    service,
    `${service}.${metadata.namespace}.svc`,
    `*.${peerHostSuffix(metadata)}`,
    ...(spec.tls?.names ?? []),
  ];
  return [{ ...certificate, providedSecret, hosts: certificate.purpose === "Members" ? hosts : [] }];
}

/**
 * Returns the hosts at which a client may reach a member: the Service, the member's own DNS name, localhost for port
 * forwarding, and the names in the spec.
 */
function memberHosts({ metadata, spec }: EtcdCluster, pod: string, domain: string): readonly string[] {
  const service = `${clientServiceName(metadata.name)}.${metadata.namespace}`;
  const podHost = `${pod}.${peerHostSuffix(metadata)}`;
  return [
    clientServiceName(metadata.name),
    service,
    `${service}.svc`,
    `${service}.svc.${domain}`,
    podHost,
    `${podHost}.${domain}`,
    "localhost",
    "127.0.0.1",
    "::1",
    ...(spec.tls?.names ?? []),
  ];
}
