import { issueCertificate, type IssuedCertificate } from "../../server/host/x509/issue-certificate.ts";
import { certificateSubject, type DesiredCertificate } from "../resources/tls/cluster-certificates.ts";
import { expiryMs, trustBundle } from "../plan/tls/ca-rotation.ts";
import { CA_LIFETIME_MS, CLOCK_SKEW_MS } from "../plan/tls/certificate-lifetime.ts";
import { hostNames } from "./host-name.ts";
import { evaluateCertificate, certificateHosts, MISSING_HOSTS } from "./evaluate-certificate.ts";
import { toCACertificate, parseLeafCertificate } from "./parse-leaf-certificate.ts";
import {
  secretCertificate,
  CHAIN_KEY,
  ACTIVE_SINCE_KEY,
  caActiveSinceMs,
  secretData,
  secretText,
  secretTrustedCAs,
  type SecretData,
} from "./secret-data.ts";
import { parseClusterCAs, signingCAData } from "./ca-secret.ts";

/** Hosts that a certificate goes on naming when another one joins them: nodes whose pods have moved still lead to members. */
const MAX_FORMER_HOSTS = 50;

/** What a certificate is made with. */
export interface IssueOptions {
  /** Data of the Secret with the cluster's authority; unused for the authority itself. */
  readonly caSecret: SecretData | undefined;
  /** What the Secret has now. */
  readonly former: SecretData | undefined;
  /** Of the cluster's other Secrets: whom they trust may have signed what is in use. */
  readonly others?: readonly SecretData[];
  /** Of Secrets that nobody uses any more: they only tell of authorities. */
  readonly inherited?: readonly SecretData[];
  readonly nowMs: number;
}

/** The data that a Secret should have: with a new certificate, unless the one that it has is good. */
export async function issueSecret(desired: DesiredCertificate, options: IssueOptions): Promise<Record<string, string>> {
  const existing = reusableCertificate(desired, options);
  const { certificate, key } = existing ?? (await newCertificate(desired, options));
  const isCA = desired.purpose === "Authority";
  const trusted = isCA ? [certificate] : trustedCertificates(existing && options.former, options);
  const sinceMs = (existing && caActiveSinceMs(options.former)) ?? options.nowMs;
  const facts = isCA ? { [CHAIN_KEY]: "", [ACTIVE_SINCE_KEY]: new Date(sinceMs).toISOString() } : desired.extraData;
  return secretData({ ...facts, "ca.crt": trusted.join(""), "tls.crt": certificate, "tls.key": key });
}

function reusableCertificate(
  desired: DesiredCertificate,
  { former, caSecret, nowMs }: IssueOptions,
): IssuedCertificate | undefined {
  const evaluation = evaluateCertificate(former, desired, { caSecret, nowMs });
  if (!evaluation || evaluation.problem !== undefined) return undefined;
  return { certificate: secretText(former, "tls.crt") ?? "", key: secretText(former, "tls.key") ?? "" };
}

/** Hosts that are no longer wanted go when the certificate is renewed, not when others come. */
function formerHosts(desired: DesiredCertificate, { former, caSecret, nowMs }: IssueOptions): readonly string[] {
  const certificate = secretCertificate(former);
  const isOtherwiseValid = evaluateCertificate(former, desired, { caSecret, nowMs })?.problem === MISSING_HOSTS;
  return certificate && isOtherwiseValid ? certificateHosts(certificate).slice(0, MAX_FORMER_HOSTS) : [];
}

async function newCertificate(desired: DesiredCertificate, options: IssueOptions): Promise<IssuedCertificate> {
  const { caSecret, nowMs } = options;
  const isCA = desired.purpose === "Authority";
  const request = {
    subject: certificateSubject(desired),
    hosts: hostNames([...desired.hosts, ...formerHosts(desired, options)]),
    isCA,
    notBefore: new Date(nowMs - CLOCK_SKEW_MS),
  };
  if (isCA) {
    // Each has a name of its own: who trusts two tells them apart by it.
    const subject = `${request.subject} ${new Date(nowMs).toISOString()}`;
    return issueCertificate({ ...request, subject, notAfter: new Date(nowMs + CA_LIFETIME_MS) });
  }
  const signer = signingCAData(caSecret, nowMs);
  const [certificate = "", key = ""] = [secretText(signer, "tls.crt"), secretText(signer, "tls.key")];
  const cas = parseClusterCAs(caSecret);
  if (!cas) throw new Error(`no CA is available to sign ${desired.secret}`);
  const notAfter = new Date(expiryMs(cas, nowMs));
  const isClientOnly = desired.purpose !== "Members";
  const issued = await issueCertificate({ ...request, notAfter, isClientOnly, issuer: { certificate, key } });
  // For clients that trust only the root above an intermediate authority.
  const chain = isClientOnly ? "" : (secretText(signer, CHAIN_KEY) ?? "");
  return { ...issued, certificate: issued.certificate + chain };
}

/** The certificates for `ca.crt`. `kept`: the Secret itself, if its certificate stays. */
function trustedCertificates(
  existing: SecretData | undefined,
  { caSecret, former, others = [], inherited = [], nowMs }: IssueOptions,
): readonly string[] {
  const cas = parseClusterCAs(caSecret);
  const knownCAs = [former, ...others, ...inherited].flatMap((data) => secretTrustedCAs(data).map(toCACertificate));
  const activeLeaves = [existing, ...others].flatMap((data) => parseLeafCertificate(data) ?? []);
  return (cas ? trustBundle(cas, knownCAs, activeLeaves, nowMs) : secretTrustedCAs(former).map(toCACertificate)).map(
    ({ id }) => id,
  );
}
