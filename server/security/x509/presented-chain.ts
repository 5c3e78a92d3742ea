import { X509Certificate } from "node:crypto";
import { readCertificate, type Certificate } from "./certificate.ts";
import { countElements, derElements, contentHex, innerElements, type DerElement } from "./der.ts";

/**
 * The limits on all certificates that follow the leaf, taken together. An attacker can append certificates to a valid
 * chain. OpenSSL would then build a long chain from them, verify each signature, and check each name against each
 * constraint.
 */
const MAX_ISSUERS = 16;
const MAX_ISSUER_BYTES = 20 * 1024;
/** A typical CA certificate has 60 to 120 DER elements. */
const MAX_ISSUER_ELEMENTS = 1024;
/** A leaf certificate has one additional element for each name. */
const MAX_LEAF_ELEMENTS = 4096;

/** The tags of version (if any), serial number, algorithm, issuer, dates, subject and key (RFC 5280 §4.1). */
const FIELD_TAGS = /^(a0)?023030303030/;
const BIT_STRING = 0x03;

/** The DER encodings of key algorithms with their parameters. The curves are P-256, P-224, P-384 and P-521. */
const RSA = /^06092a864886f70d010101(0500)?$/;
const ECDSA = /^06072a8648ce3d0201(06082a8648ce3d030107|06052b8104002[123])$/;
const ED25519 = /^06032b6570$/;
const UNCOMPRESSED_POINT = 0x04;
/** Go accepts a modulus of up to 8192 bits and an exponent of up to 31 bits. DER adds a byte for the sign. */
const MAX_MODULUS_BYTES = 1025;
const MAX_EXPONENT_BYTES = 4;

/**
 * Parses the DER certificates that an unauthenticated peer presented, at a bounded cost. Throws if the chain is too
 * large, is malformed or has an unsupported key.
 */
export function readPresentedChain(chain: readonly Buffer[]): readonly Certificate[] {
  if (exceedsIssuerLimits(chain.slice(1)))
    throw new Error(
      "tls: the remote certificate chain is too large; its file should contain only the certificate and its issuers",
    );
  if (chain[0] && countElements(chain[0]) > MAX_LEAF_ELEMENTS)
    throw new Error("tls: the remote certificate has too many names or extensions");
  try {
    return chain.map(parseCertificate);
  } catch (error) {
    throw new Error(`tls: failed to parse certificate: ${(error as Error).message}`, { cause: error });
  }
}

function exceedsIssuerLimits(issuers: readonly Buffer[]): boolean {
  const total = (measure: (der: Buffer) => number): number => issuers.reduce((sum, der) => sum + measure(der), 0);
  return (
    issuers.length > MAX_ISSUERS ||
    total(({ length }) => length) > MAX_ISSUER_BYTES ||
    total(countElements) > MAX_ISSUER_ELEMENTS
  );
}

function parseCertificate(der: Buffer): Certificate {
  if (!isSupportedKey(publicKeyInfo(der))) throw new Error("x509: unsupported public key");
  // Convert to PEM, because Node searches for PEM first, even inside DER. It would otherwise parse a valid certificate
  // that is embedded in a forged one.
  const pem = `-----BEGIN CERTIFICATE-----\n${der.toString("base64")}\n-----END CERTIFICATE-----\n`;
  const x509 = new X509Certificate(pem);
  // Go rejects a negative serial number too. It would never match an entry of a revocation list.
  if (x509.serialNumber.startsWith("-")) throw new Error("x509: negative serial number");
  return readCertificate(x509);
}

/** Returns the fields of a certificate's SubjectPublicKeyInfo. */
function publicKeyInfo(der: Buffer): readonly DerElement[] {
  const topLevel = derElements(der);
  const fields = innerElements(innerElements(topLevel[0])[0]);
  const tags = FIELD_TAGS.exec(Buffer.from(fields.map(({ tag }) => tag)).toString("hex"));
  if (topLevel.length !== 1 || !tags) throw new Error("x509: malformed certificate");
  return innerElements(fields[tags[0].length / 2 - 1]);
}

/**
 * Checks that Go's TLS supports the key. Other keys are slow to decode (compressed points, custom curves) or slow to
 * use.
 */
function isSupportedKey([algorithm, bits]: readonly DerElement[]): boolean {
  if (bits?.tag !== BIT_STRING) return false;
  const name = contentHex(algorithm);
  const key = bits.content.subarray(1);
  if (ECDSA.test(name)) return key[0] === UNCOMPRESSED_POINT;
  if (!RSA.test(name)) return ED25519.test(name);
  const [modulus = Infinity, exponent = Infinity] = innerElements(derElements(key)[0]).map(
    ({ content }) => content.length,
  );
  return modulus <= MAX_MODULUS_BYTES && exponent <= MAX_EXPONENT_BYTES;
}
