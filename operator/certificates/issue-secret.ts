import { issueCertificate, type IssuedCertificate } from "../../server/host/x509/issue-certificate.ts";
import { subjectOf, type WantedCertificate } from "../resources/cluster-certificates.ts";
import { expiryMs, toTrust } from "../plan/tls/ca-rotation.ts";
import { AUTHORITY_MS, CLOCK_SKEW_MS } from "../plan/tls/certificate-lifetime.ts";
import { hostNames } from "./host-name.ts";
import { judgeCertificate, namesIn, OTHER_HOSTS } from "./judge-certificate.ts";
import { authorityOf, leafIn } from "./leaf-in.ts";
import {
  certificateIn,
  CHAIN,
  IN_OFFICE_SINCE,
  inOfficeSinceMs,
  secretData,
  secretText,
  trustedIn,
  type SecretData,
} from "./secret-data.ts";
import { officeIn, signerOf } from "./succession.ts";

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
  /** Of Secrets that nobody uses any more: they only tell of authorities. */
  readonly inherited?: readonly SecretData[];
  readonly nowMs: number;
}

/** The data that a Secret should have: with a new certificate, unless the one that it has is good. */
export async function issueSecret(wanted: WantedCertificate, options: IssueOptions): Promise<Record<string, string>> {
  const kept = keptCertificate(wanted, options);
  const { certificate, key } = kept ?? (await newCertificate(wanted, options));
  const isAuthority = wanted.purpose === "Authority";
  const trusted = isAuthority ? [certificate] : trustedBeside(kept && options.former, options);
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
    isCA: isAuthority,
    notBefore: new Date(nowMs - CLOCK_SKEW_MS),
  };
  if (isAuthority) {
    // Each has a name of its own: who trusts two tells them apart by it.
    const subject = `${request.subject} ${new Date(nowMs).toISOString()}`;
    return issueCertificate({ ...request, subject, notAfter: new Date(nowMs + AUTHORITY_MS) });
  }
  const signer = signerOf(authority, nowMs);
  const [certificate = "", key = ""] = [secretText(signer, "tls.crt"), secretText(signer, "tls.key")];
  const office = officeIn(authority);
  if (!office) throw new Error(`no CA is available to sign ${wanted.secret}`);
  const notAfter = new Date(expiryMs(office, nowMs));
  const isClientOnly = wanted.purpose !== "Members";
  const issued = await issueCertificate({ ...request, notAfter, isClientOnly, issuer: { certificate, key } });
  // For clients that trust only the root above an intermediate authority.
  const chain = isClientOnly ? "" : (secretText(signer, CHAIN) ?? "");
  return { ...issued, certificate: issued.certificate + chain };
}

/** The certificates for `ca.crt`. `kept`: the Secret itself, if its certificate stays. */
function trustedBeside(
  kept: SecretData | undefined,
  { authority, former, others = [], inherited = [], nowMs }: IssueOptions,
): readonly string[] {
  const office = officeIn(authority);
  const known = [former, ...others, ...inherited].flatMap((data) => trustedIn(data).map(authorityOf));
  const shown = [kept, ...others].flatMap((data) => leafIn(data) ?? []);
  return (office ? toTrust(office, known, shown, nowMs) : trustedIn(former).map(authorityOf)).map(({ id }) => id);
}
