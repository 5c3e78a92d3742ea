import { providedSecretName } from "../../types/cluster/provided-secret.ts";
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
import { MEMBER_NAME_PREFIX, ROOT_USER } from "../../types/user/user-names.ts";
import type { MemberSecrets } from "./member-secrets.ts";

/** A Secret with a certificate, as it should be: what it is for and whom it names. */
export interface DesiredCertificate {
  readonly purpose: CertificatePurpose;
  readonly secret: string;
  /** Of the member whose own it is. */
  readonly ordinal?: number;
  /** With authentication on, a client is the user of this name. */
  readonly commonName: string;
  /** The name is not written as a common name, so the certificate is no login. */
  readonly isAnonymous?: boolean;
  /** Names and addresses of whoever shows it; none for one who only calls. */
  readonly hosts: readonly string[];
  /** The user's Secret that it is copied from; undefined: the operator makes it. */
  readonly providedSecret?: string;
  /** What the Secret tells beside the certificate. */
  readonly extraData: Readonly<Record<string, string>>;
}

/** The distinguished name in a certificate. */
export function certificateSubject({ commonName, isAnonymous = false }: DesiredCertificate): string {
  return `${isAnonymous ? "OU" : "CN"}=${commonName}`;
}

/** The domain of a Kubernetes cluster that was given no other. */
const CLUSTER_DOMAIN = "cluster.local";

function memberCommonName(cluster: string): string {
  return `${MEMBER_NAME_PREFIX}${cluster}`;
}

/** Whom members let in at their peer ports, by the names in certificates: an application's is of the same authority. */
export function allowedPeerNames(cluster: string): readonly string[] {
  return [memberCommonName(cluster), ROOT_USER];
}

/** All certificates of a cluster, the authority's first. `outsideHosts`: where clients outside of Kubernetes reach the members. */
export function clusterCertificates(
  cluster: EtcdCluster,
  outsideHosts: readonly string[] = [],
  { hasShared, ordinals }: MemberSecrets = { hasShared: true, ordinals: [] },
  domain = CLUSTER_DOMAIN,
): readonly DesiredCertificate[] {
  const { name, namespace } = cluster.metadata;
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
  // All have one common name: it is the role that opens peer ports, and members that run know no other. The hosts say who it is.
  const memberCertificate = (secret: string, pod: string): DesiredCertificate =>
    buildCertificate("Members", memberCommonName(name), {
      secret,
      hosts: [...memberHosts(cluster, pod, domain), ...outsideHosts],
    });
  const certificates = [
    buildCertificate("Authority", `Kvorum ${namespace}/${name}`),
    ...(hasShared ? [memberCertificate(certificateSecretName(name, "Members"), "*")] : []),
    ...ordinals.map((ordinal) => ({
      ...memberCertificate(memberSecretName(name, ordinal), podName(name, ordinal)),
      ordinal,
    })),
    buildCertificate("Operator", ROOT_USER),
    // Only the role root gets a snapshot. The user root is in all data with authentication on, also where no quorum could add another.
    buildCertificate("Backup", ROOT_USER),
    buildCertificate("Connection", `client of ${name}`, {
      extraData: { endpoints: clientUrl(cluster.metadata, true) },
    }),
  ];
  return cluster.spec.tls?.secrets
    ? certificates.flatMap((certificate) => asProvided(cluster, certificate))
    : certificates;
}

/** Of the members' hosts only those are asked for by which the operator, Jobs, peers and applications call them. */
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

/** Under these a client may reach a member: the Service, its own name, a port that is forwarded, and what the spec names. */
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
