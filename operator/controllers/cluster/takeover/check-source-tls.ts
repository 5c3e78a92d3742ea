import { presentedName, verifyPresented } from "../../../certificates/presented-chain.ts";
import {
  parsePemCertificates,
  secretCertificate,
  secretText,
  type SecretData,
} from "../../../certificates/secret-data.ts";
import { namespaceUrl } from "../../../etcd/namespace-url.ts";
import { probeTls, type TlsProbe } from "../../../etcd/probe-tls.ts";
import type { Member } from "../../../plan/cluster/observation.ts";
import { IMPORT_ADVICE } from "../../../plan/cluster/takeover/check-source.ts";
import type { TakeOver } from "../../../plan/cluster/takeover/observed-takeover.ts";
import { memberCommonName } from "../../../resources/tls/cluster-certificates.ts";
import {
  COMMON_NAME_PATTERN,
  MAX_CLIENT_CAS_LENGTH,
  type TakeOverSpec,
  type TakeOverTls,
} from "../../../types/cluster-spec/takeover-schema.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { providedCAData, providedCAProblem } from "../../tls/provided-ca.ts";
import { findProvidedData } from "../../tls/provided-certificate.ts";
import { isTlsUrl, type SourceCertificates } from "./source-access.ts";

const NAMES_FIELD = "spec.bootstrap.takeOver.peerCommonNames";

/** The source of a takeover, as the operator has observed it. */
export interface Source {
  readonly request: TakeOverSpec;
  readonly members: readonly Member[];
  readonly certificates: SourceCertificates;
}

/** A peer URL of one of the source's members. */
interface Peer {
  readonly name: string;
  readonly url: string;
}

/**
 * Checks, before a takeover begins, that the new members and the source's members and clients would trust each other.
 * Returns the settings that the takeover records, or the reason for a refusal. It changes nothing.
 */
export async function checkSourceTls(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  source: Source,
): Promise<Pick<TakeOver, "tls" | "tlsProblem">> {
  const clients = checkClients(dependencies, cluster, source.certificates);
  const peers = await checkPeers(dependencies, cluster, source, typeof clients === "string" ? {} : clients);
  if (typeof peers === "string") return { tlsProblem: peers };
  if (typeof clients === "string") return { tlsProblem: clients };
  const tls = { ...clients, ...peers };
  return Object.keys(tls).length > 0 ? { tls } : {};
}

/**
 * Returns the CAs that the members must trust so that the source's clients keep their certificates. By default, these
 * are only the CAs that signed the operator's client certificate. The others in `ca.crt` verify the source, and may be
 * CAs that must not authenticate anyone.
 */
function checkClients(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { ca = "", cert, clientCAs: listedCAs }: SourceCertificates,
): TakeOverTls | string {
  if (cert === undefined) return {};
  const chain = parsePemCertificates(cert).map(({ raw }) => raw);
  const verify = (trusted: string) => verifyPresented(chain, { trusted, nowMs: dependencies.clock.unixMs() });
  const providedSecret = cluster.spec.tls?.secrets?.members.name;
  if (providedSecret !== undefined) {
    const trusted = secretText(findProvidedData(dependencies, cluster, { providedSecret }), "ca.crt") ?? "";
    return clientRefusal(verify(trusted), `ca.crt of the Secret ${providedSecret}`) ?? {};
  }
  const clientCAs = parsePemCertificates(listedCAs ?? ca)
    .map(String)
    .filter((pem) => listedCAs !== undefined || verify(pem) === undefined)
    .join("");
  const place = `${listedCAs === undefined ? "ca.crt" : "client-ca.crt"} of spec.bootstrap.takeOver.tlsSecretRef`;
  if (clientCAs.length > MAX_CLIENT_CAS_LENGTH) return `${place} is larger than 32 KiB: keep only the clients' CAs`;
  const reason = verify(clientCAs + firstCertificate(providedCAData(dependencies, cluster)));
  return clientRefusal(reason, place) ?? (clientCAs === "" ? {} : { clientCAs });
}

function clientRefusal(reason: string | undefined, place: string): string | undefined {
  return reason && `the new members would refuse the etcd's clients (${reason}): add the clients' CA to ${place}`;
}

async function checkPeers(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { request, members }: Source,
  { clientCAs = "" }: TakeOverTls,
): Promise<TakeOverTls | string> {
  const peers = members.flatMap(({ name, peerUrls = [] }) => peerUrls.map((url) => ({ name, url })));
  if (!peers.some(({ url }) => isTlsUrl(url))) return {};
  if (!peers.every(({ url }) => isTlsUrl(url))) return `only some of its peer URLs use TLS: ${IMPORT_ADVICE}`;
  const ca = providedCAData(dependencies, cluster);
  const caProblem = cluster.spec.tls?.authoritySecretRef ? providedCAProblem(dependencies, cluster) : "it is not set";
  if (!ca || caProblem !== undefined)
    return `its peers use TLS, so spec.tls.authoritySecretRef must name their CA with its key (${caProblem ?? ""}). Without that key, ${IMPORT_ADVICE}`;
  const probeAs = (commonName: string | undefined) =>
    probePeers(dependencies, cluster, peers, ca, commonName === undefined ? undefined : `CN=${commonName}`);
  const probes = await probeAs(memberCommonName(cluster.metadata.name));
  const trust = { trusted: firstCertificate(ca) + clientCAs, nowMs: dependencies.clock.unixMs() };
  const problem = probes.map((probe) => peerProblem(probe, trust, request)).find((text) => text !== undefined);
  if (problem !== undefined) return problem;
  // Such an etcd has no CA file, so it would verify the new members against the system's CAs.
  const open = (await probeAs(undefined)).find(({ kind }) => kind === "Accepted");
  if (open)
    return `${open.name} asks its peers for no certificate, so its trust cannot be proven: set its --peer-trusted-ca-file, or ${IMPORT_ADVICE}`;
  const observedNames = probes.flatMap((probe) => presentedName(probe.chain) ?? []);
  const peerNames = [...new Set([...(request.peerCommonNames ?? []), ...observedNames])];
  const oddName = peerNames.find((name) => name !== "" && !new RegExp(COMMON_NAME_PATTERN).test(name));
  if (oddName !== undefined)
    return `the members cannot admit the peers' common name ${JSON.stringify(oddName)}: ${IMPORT_ADVICE}`;
  const tls = { peerURLs: peers.map(({ url }) => url), peerNames };
  const refusing = probes.find(({ kind }) => kind === "Refused");
  if (!refusing) return tls;
  // An etcd that restricts the common name accepts that of its own members.
  const commonName = peerNames.find((name) => name !== "");
  if (commonName !== undefined && (await probeAs(commonName)).every(({ kind }) => kind === "Accepted"))
    return { ...tls, commonName };
  // An etcd may instead require a host name that its own members have. Only a pod can prove that.
  const isSharedName = (serverName: string): boolean =>
    probes.every((probe) => verifyPresented(probe.chain, { ...trust, serverName }) === undefined);
  if (cluster.spec.tls?.names?.some(isSharedName)) return tls;
  return `${refusing.name} refuses a peer certificate from the CA of spec.tls.authoritySecretRef: check its --peer-trusted-ca-file, and put its --peer-cert-allowed-cn in ${NAMES_FIELD}, or its --peer-cert-allowed-hostname in spec.tls.names`;
}

/** Calls each peer with a certificate from the CA, or with none if `subject` is undefined. */
export async function probePeers(
  { requestPeer, clock }: ControllerDependencies,
  { metadata }: EtcdCluster,
  peers: readonly Peer[],
  ca: SecretData,
  subject: string | undefined,
): Promise<readonly (Peer & TlsProbe)[]> {
  // Imported on demand, because the code that issues certificates takes 25 MB of memory.
  const { issueProbeCertificate } = await import("../../../certificates/probe-certificate.ts");
  const identity = subject === undefined ? {} : await issueProbeCertificate(ca, subject, clock.unixMs());
  return Promise.all(
    peers.map(async (peer) => {
      const url = namespaceUrl(peer.url, metadata.namespace) ?? "";
      return { ...peer, ...(await probeTls(requestPeer, url, identity)) };
    }),
  );
}

/** Returns the reason why the new members could not trust this peer, as a server and as a client. */
function peerProblem(
  probe: Peer & TlsProbe,
  trust: { readonly trusted: string; readonly nowMs: number },
  { peerCommonNames }: TakeOverSpec,
): string | undefined {
  const { name, url } = probe;
  if (probe.kind === "Unreachable")
    return `cannot test the TLS of ${name} (${probe.message}): let the operator reach its peer port`;
  // The pods verify such a member before they join.
  if (probe.chain.length === 0) return undefined;
  const reason = verifyPresented(probe.chain, { ...trust, serverName: new URL(url).hostname });
  if (reason !== undefined)
    return `the new members would not trust the peer certificate of ${name} (${reason}): name the peers' CA in spec.tls.authoritySecretRef. Without that CA's key, ${IMPORT_ADVICE}`;
  if (peerCommonNames || verifyPresented(probe.chain, trust) === undefined) return undefined;
  return `${name} calls its peers with another certificate than it serves: put the common name of its --peer-client-cert-file in ${NAMES_FIELD}`;
}

/** Returns a provided CA without its issuers, which the members never trust. */
function firstCertificate(ca: SecretData | undefined): string {
  return secretCertificate(ca)?.toString() ?? "";
}
