import { issueCertificate, type IssuedCertificate } from "../../server/security/x509/issue-certificate.ts";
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

/**
 * The maximum number of former hosts that a certificate keeps when it is reissued to add a host. Former hosts are kept
 * because a node still routes clients to the members after its member's pod has moved away.
 */
const MAX_FORMER_HOSTS = 50;

/** The inputs for issuing a certificate. */
export interface IssueOptions {
  /** The data of the cluster's CA Secret. Unused when the CA itself is issued. */
  readonly caSecret: SecretData | undefined;
  /** The current data of the Secret. */
  readonly former: SecretData | undefined;
  /** The data of the cluster's other Secrets. The CAs that they trust may have signed certificates that are in use. */
  readonly others?: readonly SecretData[];
  /** The data of Secrets that are no longer in use. Only their trusted CAs are read. */
  readonly inherited?: readonly SecretData[];
  readonly nowMs: number;
}

/** Returns the desired data of a Secret. It issues a new certificate unless the existing one is valid. */
export async function issueSecret(desired: DesiredCertificate, options: IssueOptions): Promise<Record<string, string>> {
  const existing = reusableCertificate(desired, options);
  const { certificate, key } = existing ?? (await newCertificate(desired, options));
  const isCA = desired.purpose === "Authority";
  const trusted = isCA ? [certificate] : trustedCertificates(existing && options.former, options);
  const sinceMs = (existing && caActiveSinceMs(options.former)) ?? options.nowMs;
  const extraEntries = isCA
    ? { [CHAIN_KEY]: "", [ACTIVE_SINCE_KEY]: new Date(sinceMs).toISOString() }
    : desired.extraData;
  return secretData({ ...extraEntries, "ca.crt": trusted.join(""), "tls.crt": certificate, "tls.key": key });
}

function reusableCertificate(
  desired: DesiredCertificate,
  { former, caSecret, nowMs }: IssueOptions,
): IssuedCertificate | undefined {
  const evaluation = evaluateCertificate(former, desired, { caSecret, nowMs });
  if (!evaluation || evaluation.problem !== undefined) return undefined;
  return { certificate: secretText(former, "tls.crt") ?? "", key: secretText(former, "tls.key") ?? "" };
}

/**
 * Returns the hosts to carry over from the current certificate. Obsolete hosts are dropped at renewal, not when other
 * hosts are added.
 */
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
    // Each CA gets a unique subject, because a program that trusts two CAs distinguishes them by subject.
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
  // The chain is for clients that trust only the root above an intermediate CA.
  const chain = isClientOnly ? "" : (secretText(signer, CHAIN_KEY) ?? "");
  return { ...issued, certificate: issued.certificate + chain };
}

/** Returns the certificates for `ca.crt`. `existing` is the Secret's own data if its certificate is reused. */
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
