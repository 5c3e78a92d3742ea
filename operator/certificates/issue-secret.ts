import { X509Certificate } from "node:crypto";
import { issueCertificate, type IssuedCertificate } from "../../server/host/issue-certificate.ts";
import { subjectOf, type WantedCertificate } from "../resources/cluster-certificates.ts";
import { AUTHORITY_MS, CERTIFICATE_MS } from "./certificate-life.ts";
import { hostNames } from "./host-name.ts";
import { judgeCertificate, namesIn, OTHER_HOSTS } from "./judge-certificate.ts";
import {
  certificateIn,
  CHAIN,
  IN_OFFICE_SINCE,
  inOfficeSinceMs,
  isIssuedBy,
  secretData,
  secretText,
  trustedIn,
  type SecretData,
} from "./secret-data.ts";
import { signerOf } from "./succession.ts";

/** Clocks of other nodes may be behind. */
const BEGINS_BEFORE_MS = 60 * 60 * 1000;

/** Hosts that a certificate goes on naming when another one joins them: nodes whose pods have moved still lead to members. */
const MAX_FORMER_HOSTS = 50;

/** What a certificate is made with. */
export interface IssueOptions {
  /** Data of the Secret with the cluster's authority; unused for the authority itself. */
  readonly authority: SecretData | undefined;
  /** What the Secret has now. */
  readonly former: SecretData | undefined;
  /** Of the cluster's other Secrets: whom they trust may have signed what is in use. */
  readonly others?: readonly SecretData[];
  readonly nowMs: number;
}

/** The data that a Secret should have: with a new certificate, unless the one that it has is good. */
export async function issueSecret(wanted: WantedCertificate, options: IssueOptions): Promise<Record<string, string>> {
  const kept = keptCertificate(wanted, options);
  const { certificate, key } = kept ?? (await newCertificate(wanted, options));
  const isAuthority = wanted.purpose === "Authority";
  const trusted = isAuthority ? [certificate] : trustedBeside(certificate, options);
  const sinceMs = (kept && inOfficeSinceMs(options.former)) ?? options.nowMs;
  const facts = isAuthority ? { [CHAIN]: "", [IN_OFFICE_SINCE]: new Date(sinceMs).toISOString() } : wanted.facts;
  return secretData({ ...facts, "ca.crt": trusted.join(""), "tls.crt": certificate, "tls.key": key });
}

function keptCertificate(
  wanted: WantedCertificate,
  { former, authority, nowMs }: IssueOptions,
): IssuedCertificate | undefined {
  const judged = judgeCertificate(former, wanted, { authority, nowMs });
  if (!judged || judged.flaw !== undefined) return undefined;
  return { certificate: secretText(former, "tls.crt") ?? "", key: secretText(former, "tls.key") ?? "" };
}

/** Hosts that are no longer wanted go when the certificate is renewed, not when others come. */
function formerHosts(wanted: WantedCertificate, { former, authority, nowMs }: IssueOptions): readonly string[] {
  const certificate = certificateIn(former);
  const isGood = judgeCertificate(former, wanted, { authority, nowMs })?.flaw === OTHER_HOSTS;
  return certificate && isGood ? namesIn(certificate).slice(0, MAX_FORMER_HOSTS) : [];
}

async function newCertificate(wanted: WantedCertificate, options: IssueOptions): Promise<IssuedCertificate> {
  const { authority, nowMs } = options;
  const isAuthority = wanted.purpose === "Authority";
  const request = {
    subject: subjectOf(wanted),
    hosts: hostNames([...wanted.hosts, ...formerHosts(wanted, options)]),
    isAuthority,
    notBefore: new Date(nowMs - BEGINS_BEFORE_MS),
  };
  if (isAuthority) {
    // Each has a name of its own: who trusts two tells them apart by it.
    const subject = `${request.subject} ${new Date(nowMs).toISOString()}`;
    return issueCertificate({ ...request, subject, notAfter: new Date(nowMs + AUTHORITY_MS) });
  }
  const signer = signerOf(authority, nowMs);
  const [certificate = "", key = ""] = [secretText(signer, "tls.crt"), secretText(signer, "tls.key")];
  const endMs = certificateIn(signer)?.validToDate.getTime() ?? Infinity;
  // What a predecessor signs must not outlast the trust in it.
  const fromMs = signer === authority ? nowMs : (inOfficeSinceMs(authority) ?? nowMs);
  const notAfter = new Date(Math.min(fromMs + CERTIFICATE_MS, endMs));
  const isClientOnly = wanted.purpose !== "Members";
  const issued = await issueCertificate({ ...request, notAfter, isClientOnly, issuer: { certificate, key } });
  // For clients that trust only the root above an intermediate authority.
  const chain = isClientOnly ? "" : (secretText(signer, CHAIN) ?? "");
  return { ...issued, certificate: issued.certificate + chain };
}

/**
 * The authority, and former ones as long as somebody may show a certificate of theirs: until all of them have expired, for programs
 * keep what they have read, and in any case while a Secret has one.
 */
function trustedBeside(
  certificate: string,
  { authority, former, others = [], nowMs }: IssueOptions,
): readonly string[] {
  const current = certificateIn(authority);
  const shown = [new X509Certificate(certificate), ...others.flatMap((data) => certificateIn(data) ?? [])];
  const isNew = nowMs < (inOfficeSinceMs(authority) ?? -Infinity) + CERTIFICATE_MS + 2 * BEGINS_BEFORE_MS;
  const signer = certificateIn(signerOf(authority, nowMs));
  const inUse = [...[former, ...others].flatMap((data) => trustedIn(data)), ...(signer ? [signer] : [])].filter(
    (issuer) => issuer.validToDate.getTime() > nowMs && (isNew || shown.some((each) => isIssuedBy(each, issuer))),
  );
  return [...new Set([...(current ? [current] : []), ...inUse].map((each) => each.toString()))];
}
