import { hash } from "node:crypto";
import { verifyPresented } from "../../../certificates/presented-chain.ts";
import { secretCertificate, secretText, validatePrivateKey } from "../../../certificates/secret-data.ts";
import type { MemberClient, MemberTls } from "../../../etcd/endpoint-clients.ts";
import { namespaceUrl } from "../../../etcd/namespace-url.ts";
import { probeTls } from "../../../etcd/probe-tls.ts";
import type { TakeOverSpec } from "../../../types/cluster-spec/takeover-schema.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { externalSecret } from "../../external-secret.ts";
import { providedCAData } from "../../tls/provided-ca.ts";

const TLS_SECRET = "the Secret of spec.bootstrap.takeOver.tlsSecretRef";

/** The contents of the Secret that `tlsSecretRef` names, in PEM. */
export interface SourceCertificates {
  readonly ca?: string | undefined;
  /** The CAs of the source's clients, if they are not simply the one that signed `cert`. */
  readonly clientCAs?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** The way in which the operator calls the client ports of the source, which is the etcd that a cluster takes over. */
export interface SourceAccess {
  /** Returns the client for a URL as the source advertises it. `namespaceUrl` must accept the URL. */
  readonly clientAt: (url: string) => MemberClient;
  /** Explains a failed call to a URL, if a member listens there and one side rejects the other's certificate. */
  readonly tlsProblem: (url: string) => Promise<string | undefined>;
  readonly certificates: SourceCertificates;
  /** Why a Secret with credentials cannot be used. */
  readonly problem: string | undefined;
}

/**
 * Reads the source's credentials. If a Secret is missing, the operator continues without it, because uninstalling the
 * source may have deleted the Secret.
 */
export async function sourceAccess(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  request: TakeOverSpec,
): Promise<SourceAccess> {
  const { namespace } = cluster.metadata;
  const { user, problem: loginProblem } = await readLogin(dependencies, namespace, request);
  const { certificates = {}, problem: tlsProblem } = await readCertificates(dependencies, namespace, request);
  // An etcd with only one CA needs no second copy of it.
  const { ca = secretText(providedCAData(dependencies, cluster), "tls.crt"), cert, key } = certificates;
  // The operator calls a normalized URL, and the certificate has the name that the member advertises.
  const serverNameOf = (url: string): string => request.tlsServerName ?? new URL(url).hostname;
  const tlsFor = (url: string): MemberTls => ({
    version: hash("sha256", JSON.stringify([ca, cert, key, serverNameOf(url)])),
    serverName: serverNameOf(url),
    ...(ca !== undefined && { ca: Buffer.from(ca) }),
    ...(cert !== undefined && key !== undefined && { cert: Buffer.from(cert), key: Buffer.from(key) }),
  });
  const target = (url: string): string => namespaceUrl(url, namespace) ?? "";
  return {
    certificates,
    problem: loginProblem ?? tlsProblem,
    clientAt: (url) =>
      dependencies.members.withCredentials(isTlsUrl(url) ? tlsFor(url) : undefined, user).clientFor(target(url)),
    tlsProblem: async (url) => {
      const probe = isTlsUrl(url) ? await probeTls(dependencies.requestPeer, target(url), tlsFor(url)) : undefined;
      if (!probe || probe.kind === "Unreachable") return undefined;
      if (probe.kind === "Refused")
        return `refuses the connection: put a client certificate that it accepts in tls.crt and tls.key of ${TLS_SECRET}`;
      const requirements = { trusted: ca ?? "", serverName: serverNameOf(url), nowMs: dependencies.clock.unixMs() };
      const reason = verifyPresented(probe.chain, requirements);
      const remedy = `put its CA in ca.crt of ${TLS_SECRET}, and one of its names in tlsServerName`;
      return reason && `has a certificate that the operator cannot verify (${reason}): ${remedy}`;
    },
  };
}

/** Checks whether a URL begins with https. */
export function isTlsUrl(url: string): boolean {
  return URL.parse(url)?.protocol === "https:";
}

async function readLogin(
  dependencies: ControllerDependencies,
  namespace: string,
  { endpoints, userSecretRef, passwordKey }: TakeOverSpec,
): Promise<{ readonly user?: { readonly name: string; readonly password: string }; readonly problem?: string }> {
  if (!userSecretRef) return {};
  const secret = await externalSecret(dependencies, namespace, userSecretRef.name, { endpoints, passwordKey });
  if (!("data" in secret)) return { problem: secret.message };
  const [name = "root", password] = ["username", passwordKey].map((key) =>
    Object.hasOwn(secret.data, key) ? secretText(secret.data, key)?.replace(/\r?\n$/, "") : undefined,
  );
  if (password !== undefined) return { user: { name, password } };
  return {
    problem: `the Secret ${userSecretRef.name} has no key ${passwordKey}: set spec.bootstrap.takeOver.passwordKey`,
  };
}

async function readCertificates(
  dependencies: ControllerDependencies,
  namespace: string,
  { endpoints, tlsSecretRef }: TakeOverSpec,
): Promise<{ readonly certificates?: SourceCertificates; readonly problem?: string }> {
  if (!tlsSecretRef) return {};
  const secret = await externalSecret(dependencies, namespace, tlsSecretRef.name, { endpoints });
  if (!("data" in secret)) return { problem: secret.message };
  const [ca, cert, key] = ["ca.crt", "tls.crt", "tls.key"].map((name) => secretText(secret.data, name) || undefined);
  if (ca !== undefined && cert === undefined && key === undefined) return { certificates: { ca } };
  const certificate = secretCertificate(secret.data);
  const reason = certificate ? validatePrivateKey(secret.data, certificate) : "tls.crt contains no certificate";
  if (reason === undefined)
    return { certificates: { ca, cert, key, clientCAs: secretText(secret.data, "client-ca.crt") } };
  return { problem: `the Secret ${tlsSecretRef.name} needs a client certificate in tls.crt and tls.key: ${reason}` };
}
