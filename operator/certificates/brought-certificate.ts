import type { X509Certificate } from "node:crypto";
import type { WantedCertificate } from "../resources/cluster-certificates.ts";
import { hostNames } from "./host-name.ts";
import { namesIn } from "./judge-certificate.ts";
import {
  certificateIn,
  certificatesOf,
  isIssuedBy,
  keyFlaw,
  secretData,
  secretText,
  trustedIn,
  type SecretData,
} from "./secret-data.ts";

const PURPOSES = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;
/** Certificates in `tls.crt` that are looked at. */
const CHAIN_MAX = 8;

/** What the cluster's own Secret gets of one that a user has brought. */
export function broughtData(brought: SecretData, { facts }: WantedCertificate): Record<string, string> {
  const files = ["ca.crt", "tls.crt", "tls.key"].map((key) => [key, brought[key] ?? ""] as const);
  return { ...secretData(facts), ...Object.fromEntries(files) };
}

/** Why a Secret that a user has brought is not fit for that purpose; undefined: it is. `reserved`: the names that open peer ports. */
export function broughtFlaw(
  brought: SecretData,
  wanted: WantedCertificate,
  reserved: readonly string[],
  nowMs: number,
): string | undefined {
  const certificate = certificateIn(brought);
  if (!certificate) return "tls.crt contains no certificate";
  return (
    keyFlaw(brought, certificate) ??
    trustFlaw(brought, nowMs) ??
    nameFlaw(certificate, wanted, reserved) ??
    purposeFlaw(certificate, wanted) ??
    hostFlaw(certificate, wanted)
  );
}

/** Whether the holders of two Secrets would turn each other away, though `inUse` works now. */
export function cutsOff(brought: SecretData, inUse: SecretData, nowMs: number): boolean {
  return trustFlaw(inUse, nowMs) === undefined && !(chainOf(brought, inUse) && chainOf(inUse, brought));
}

/** Each look at a cluster asks for it again, and signatures are slow to check. */
const ownChains = new WeakMap<SecretData, readonly X509Certificate[] | undefined>();

function trustFlaw(data: SecretData, nowMs: number): string | undefined {
  if (!ownChains.has(data)) ownChains.set(data, chainOf(data, data));
  const chain = ownChains.get(data);
  if (!chain) return "it does not chain to a self-signed CA in ca.crt (append intermediate CAs to tls.crt)";
  for (const [at, { validFromDate, validToDate }] of chain.entries()) {
    const who = at === 0 ? "it" : "its CA";
    if (nowMs > validToDate.getTime()) return `${who} expired at ${validToDate.toISOString()}`;
    if (nowMs < validFromDate.getTime()) return `${who} is not valid before ${validFromDate.toISOString()}`;
  }
  return undefined;
}

/** From the certificate of one Secret up to a root that the other trusts. Of roots with one key the one that lasts longest counts. */
function chainOf(shown: SecretData, judge: SecretData): readonly X509Certificate[] | undefined {
  const roots = trustedIn(judge)
    .filter((each) => isIssuedBy(each, each))
    .toSorted((a, b) => b.validToDate.getTime() - a.validToDate.getTime());
  const chain: X509Certificate[] = [];
  for (const certificate of certificatesOf(secretText(shown, "tls.crt") ?? "").slice(0, CHAIN_MAX)) {
    const below = chain.at(-1);
    if (below && !(certificate.ca && isIssuedBy(below, certificate))) return undefined;
    chain.push(certificate);
    const root = roots.find((each) => isIssuedBy(certificate, each));
    if (root) return [...chain, root];
  }
  return undefined;
}

/** Of several common names the last one counts, as for the members. */
function nameFlaw(
  certificate: X509Certificate,
  { purpose, commonName }: WantedCertificate,
  reserved: readonly string[],
): string | undefined {
  const name = [certificate.toLegacyObject().subject.CN ?? ""].flat().at(-1) ?? "";
  if (purpose === "Connection")
    return reserved.includes(name)
      ? `its common name "${name}" would give applications access to the peer ports`
      : undefined;
  return name === commonName ? undefined : `its common name is "${name}", but must be "${commonName}"`;
}

/** One that names no purposes is good for all. */
function purposeFlaw(certificate: X509Certificate, { purpose }: WantedCertificate): string | undefined {
  const named = certificate.keyUsage as readonly string[] | undefined;
  const needed = purpose === "Members" ? (["server", "client"] as const) : (["client"] as const);
  const lacking = needed.find((each) => named?.includes(PURPOSES[each]) === false);
  return lacking && `its extended key usage lacks ${lacking} auth`;
}

function hostFlaw(certificate: X509Certificate, { hosts }: WantedCertificate): string | undefined {
  const named = namesIn(certificate);
  const lacking = hostNames(hosts).filter(
    (host) => !named.includes(host) && certificate.checkHost(host, { subject: "never" }) === undefined,
  );
  return lacking.length === 0 ? undefined : `its subject alternative names lack ${lacking.join(", ")}`;
}
