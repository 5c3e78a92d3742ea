// oxlint-disable-next-line import/no-unassigned-import -- a dependency of @peculiar/x509 requires this to be loaded first
import "reflect-metadata";
import { createPrivateKey } from "node:crypto";
import { isIP } from "node:net";
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
  type Extension,
  type Name,
} from "@peculiar/x509";
import { KEY_ALGORITHM, signingAlgorithm, type SigningAlgorithm } from "./signing-algorithm.ts";

const CA_KEY_USAGES = KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign;

/** A certificate and its key (PKCS #8), both in PEM. */
export interface IssuedCertificate {
  readonly certificate: string;
  readonly key: string;
}

/** The contents of a certificate to issue. */
export interface CertificateRequest {
  /** A distinguished name, such as `CN=root`. */
  readonly subject: string;
  /** The DNS names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  /** Whether the certificate is a CA. */
  readonly isCA: boolean;
  /**
   * Whether to omit the serverAuth extended key usage. This matters because clients treat the common name as a host
   * name if a certificate lists no hosts.
   */
  readonly isClientOnly?: boolean;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The CA that signs the certificate. If undefined, the certificate is self-signed. */
  readonly issuer?: IssuedCertificate | undefined;
}

/** Generates an ECDSA P-256 key and issues a certificate for it, signed by `request.issuer` or self-signed. */
export async function issueCertificate(request: CertificateRequest): Promise<IssuedCertificate> {
  const { subject, notBefore, notAfter, issuer } = request;
  const keys = await crypto.subtle.generateKey(KEY_ALGORITHM, true, ["sign", "verify"]);
  const selfSigner = { subject, publicKey: keys.publicKey, signingKey: keys.privateKey, algorithm: KEY_ALGORITHM };
  const signer: Signer = issuer ? await loadSigner(issuer) : selfSigner;
  const certificate = await X509CertificateGenerator.create({
    serialNumber: randomSerial(),
    subject,
    issuer: signer.subject,
    notBefore,
    notAfter,
    signingAlgorithm: signer.algorithm,
    publicKey: keys.publicKey,
    signingKey: signer.signingKey,
    extensions: [
      ...buildExtensions(request),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      signer.keyId === undefined
        ? await AuthorityKeyIdentifierExtension.create(signer.publicKey)
        : new AuthorityKeyIdentifierExtension(signer.keyId),
    ],
  });
  const pkcs8 = await crypto.subtle.exportKey("pkcs8", keys.privateKey);
  return { certificate: `${certificate.toString("pem")}\n`, key: `${PemConverter.encode(pkcs8, "PRIVATE KEY")}\n` };
}

/**
 * Creates a self-signed certificate with the name, key and validity period of an intermediate CA. A client that trusts
 * the copy accepts the certificates that this CA signs, but no others under the same root. The intermediate itself
 * cannot serve that purpose, because OpenSSL requires every chain to end in a self-signed certificate.
 */
export async function selfSignedCopy(ca: IssuedCertificate): Promise<string> {
  const { subject, publicKey, signingKey, algorithm, keyId } = await loadSigner(ca);
  const { notBefore, notAfter } = new X509Certificate(ca.certificate);
  const copy = await X509CertificateGenerator.create({
    serialNumber: randomSerial(),
    subject,
    issuer: subject,
    notBefore,
    notAfter,
    signingAlgorithm: algorithm,
    publicKey,
    signingKey,
    extensions: [
      ...buildExtensions({ hosts: [], isCA: true }),
      keyId === undefined
        ? await SubjectKeyIdentifierExtension.create(publicKey)
        : new SubjectKeyIdentifierExtension(keyId),
    ],
  });
  return `${copy.toString("pem")}\n`;
}

function buildExtensions({
  hosts,
  isCA,
  isClientOnly = false,
}: Pick<CertificateRequest, "hosts" | "isCA" | "isClientOnly">): readonly Extension[] {
  const names = hosts.map((host) => ({ type: isIP(host) === 0 ? ("dns" as const) : ("ip" as const), value: host }));
  return [
    new BasicConstraintsExtension(isCA, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature | (isCA ? CA_KEY_USAGES : 0), true),
    new ExtendedKeyUsageExtension([
      ...(isClientOnly ? [] : [ExtendedKeyUsage.serverAuth]),
      ExtendedKeyUsage.clientAuth,
    ]),
    ...(names.length > 0 ? [new SubjectAlternativeNameExtension(names)] : []),
  ];
}

interface Signer {
  /** The subject exactly as it is encoded in the signer's certificate, because some clients compare only the bytes. */
  readonly subject: string | Name;
  readonly publicKey: CryptoKey | X509Certificate["publicKey"];
  readonly signingKey: CryptoKey;
  readonly algorithm: SigningAlgorithm;
  /**
   * The signer's subject key identifier, if it has one. Verifiers expect the same identifier in the certificates that
   * it issues.
   */
  readonly keyId?: string | undefined;
}

async function loadSigner({ certificate, key }: IssuedCertificate): Promise<Signer> {
  const issuer = new X509Certificate(certificate);
  const { subjectName: subject, publicKey } = issuer;
  const algorithm = signingAlgorithm(key);
  if (!algorithm) throw new TypeError("the CA key is of a type that cannot sign certificates");
  // Keys come in several formats, and Web Crypto needs PKCS #8.
  const pkcs8 = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
  const signingKey = await crypto.subtle.importKey("pkcs8", pkcs8, algorithm, false, ["sign"]);
  const keyId = issuer.getExtension(SubjectKeyIdentifierExtension)?.keyId;
  return { subject, publicKey, signingKey, algorithm, keyId };
}

/** Returns a random 127-bit number. The top bit is clear, because a serial number must be positive. */
function randomSerial(): string {
  const bytes = crypto.getRandomValues(Buffer.alloc(16));
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toString("hex");
}
