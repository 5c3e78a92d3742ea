import { X509Certificate } from "node:crypto";
import { readCertificate, type Certificate } from "./certificate.ts";
import { countElements, derElements, hexOf, innerElements, type DerElement } from "./der.ts";

/**
 * What may be shown beside one's own certificate. Anybody can append to a good chain, and OpenSSL checks each signature, and each name
 * against each constraint, in what it takes for the chain.
 */
const MAX_OTHERS = 16;
const MAX_OTHERS_BYTES = 20 * 1024;
/** An ordinary certificate of an authority has 60 to 120. */
const MAX_OTHERS_ELEMENTS = 1024;
/** One's own has one more for each name. */
const MAX_OWN_ELEMENTS = 4096;

/** The tags of version (if any), serial number, algorithm, issuer, dates, subject and key (RFC 5280 §4.1). */
const FIELDS = /^(a0)?023030303030/;
const BIT_STRING = 0x03;

/** Algorithms of keys with their parameters, as they are encoded. The curves are P-256, and P-224, P-384 and P-521. */
const RSA = /^06092a864886f70d010101(0500)?$/;
const ECDSA = /^06072a8648ce3d0201(06082a8648ce3d030107|06052b8104002[123])$/;
const ED25519 = /^06032b6570$/;
const UNCOMPRESSED_POINT = 0x04;
/** Go takes a modulus of 8192 bits and an exponent of 31; DER adds a byte for the sign. */
const MAX_MODULUS_BYTES = 1025;
const MAX_EXPONENT_BYTES = 4;

/**
 * Parses the DER certificates that an unauthenticated peer presented, at a bounded cost. Throws if the chain is too
 * large, is malformed or has an unsupported key.
 */
export function readPresentedChain(chain: readonly Buffer[]): readonly Certificate[] {
  if (isTooMuch(chain.slice(1)))
    throw new Error(
      "tls: the remote certificate chain is too large; its file should contain only the certificate and its issuers",
    );
  if (chain[0] && countElements(chain[0]) > MAX_OWN_ELEMENTS)
    throw new Error("tls: the remote certificate has too many names or extensions");
  try {
    return chain.map(readOne);
  } catch (error) {
    throw new Error(`tls: failed to parse certificate: ${(error as Error).message}`, { cause: error });
  }
}

function isTooMuch(others: readonly Buffer[]): boolean {
  const total = (of: (der: Buffer) => number): number => others.reduce((sum, der) => sum + of(der), 0);
  return (
    others.length > MAX_OTHERS ||
    total(({ length }) => length) > MAX_OTHERS_BYTES ||
    total(countElements) > MAX_OTHERS_ELEMENTS
  );
}

function readOne(der: Buffer): Certificate {
  if (!isUsualKey(keyIn(der))) throw new Error("x509: unsupported public key");
  // Node looks for PEM first, also in the middle of DER: it would find a good certificate that a forged one quotes.
  const pem = `-----BEGIN CERTIFICATE-----\n${der.toString("base64")}\n-----END CERTIFICATE-----\n`;
  const x509 = new X509Certificate(pem);
  // As in Go. It would not be found in a revocation list.
  if (x509.serialNumber.startsWith("-")) throw new Error("x509: negative serial number");
  return readCertificate(x509);
}

/** The parts of SubjectPublicKeyInfo. */
function keyIn(der: Buffer): readonly DerElement[] {
  const whole = derElements(der);
  const fields = innerElements(innerElements(whole[0])[0]);
  const tags = FIELDS.exec(Buffer.from(fields.map(({ tag }) => tag)).toString("hex"));
  if (whole.length !== 1 || !tags) throw new Error("x509: malformed certificate");
  return innerElements(fields[tags[0].length / 2 - 1]);
}

/** The keys that Go's TLS works with. Others are slow to decode (compressed points, curves of one's own) or to use. */
function isUsualKey([algorithm, bits]: readonly DerElement[]): boolean {
  if (bits?.tag !== BIT_STRING) return false;
  const name = hexOf(algorithm);
  const key = bits.content.subarray(1);
  if (ECDSA.test(name)) return key[0] === UNCOMPRESSED_POINT;
  if (!RSA.test(name)) return ED25519.test(name);
  const [modulus = Infinity, exponent = Infinity] = innerElements(derElements(key)[0]).map(
    ({ content }) => content.length,
  );
  return modulus <= MAX_MODULUS_BYTES && exponent <= MAX_EXPONENT_BYTES;
}
