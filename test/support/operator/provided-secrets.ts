import { secretData } from "#/operator/certificates/secret-data.ts";
import {
  issueCertificate,
  type CertificateRequest,
  type IssuedCertificate,
} from "#/server/security/x509/issue-certificate.ts";

const DAY_MS = 86_400_000;

/** `spec.tls.secrets` of cluster x. */
export const PROVIDED_SECRETS = {
  members: { name: "members" },
  operator: { name: "operator" },
  backup: { name: "backup" },
  connection: { name: "connection" },
} as const;

/** A company's root certificate, and the intermediate CA that signs its certificates. */
export interface CompanyCA {
  readonly root: string;
  readonly signer: IssuedCertificate;
}

function validity(): Pick<CertificateRequest, "notBefore" | "notAfter"> {
  return { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + 90 * DAY_MS) };
}

/** Creates a root CA and an intermediate CA. */
export async function createCompanyCA(name: string): Promise<CompanyCA> {
  const caRequest = { hosts: [], isCA: true, ...validity() };
  const issuer = await issueCertificate({ ...caRequest, subject: `CN=${name}` });
  return {
    root: issuer.certificate,
    signer: await issueCertificate({ ...caRequest, subject: `CN=${name} signs`, issuer }),
  };
}

/** Creates a user-provided TLS Secret for cluster x. It contains only what the docs require. */
export async function providedTlsSecret(
  { name, namespace }: { readonly name: keyof typeof PROVIDED_SECRETS; readonly namespace: string },
  { root, signer }: CompanyCA,
  overrides: Partial<CertificateRequest> = {},
) {
  const commonName = { members: "member of x", operator: "root", backup: "root", connection: "shop" }[name];
  const hosts = name === "members" ? ["x-client", `x-client.${namespace}.svc`, `*.x-peers.${namespace}.svc`] : [];
  const request = {
    subject: `O=company, CN=${commonName}`,
    hosts,
    isCA: false,
    isClientOnly: name !== "members",
  };
  const { certificate, key } = await issueCertificate({ ...request, ...validity(), issuer: signer, ...overrides });
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace, labels: { "kvorum.io/certificate-of": "x" } },
    data: secretData({ "ca.crt": root, "tls.crt": certificate + signer.certificate, "tls.key": key }),
  };
}
