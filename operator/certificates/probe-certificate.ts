import { issueCertificate } from "../../server/security/x509/issue-certificate.ts";
import { CLOCK_SKEW_MS } from "../plan/tls/certificate-lifetime.ts";
import { secretText, type SecretData } from "./secret-data.ts";

/**
 * Issues a short-lived client certificate from a user-provided CA, to test whether an etcd accepts that CA and the
 * subject. It names no host, because etcd would compare a host with the operator's address.
 */
export async function issueProbeCertificate(
  providedCA: SecretData,
  subject: string,
  nowMs: number,
): Promise<{ readonly cert: Buffer; readonly key: Buffer }> {
  const [chain = "", key = ""] = [secretText(providedCA, "tls.crt"), secretText(providedCA, "tls.key")];
  const issued = await issueCertificate({
    subject,
    hosts: [],
    isCA: false,
    isClientOnly: true,
    notBefore: new Date(nowMs - CLOCK_SKEW_MS),
    notAfter: new Date(nowMs + CLOCK_SKEW_MS),
    issuer: { certificate: chain, key },
  });
  return { cert: Buffer.from(issued.certificate + chain), key: Buffer.from(issued.key) };
}
