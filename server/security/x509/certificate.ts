import type { X509Certificate } from "node:crypto";
import { parseAlternativeNames, NO_NAMES, type CertificateNames } from "./certificate-names.ts";
import { derElements, contentHex, innerElements, OCTET_STRING, type DerElement } from "./der.ts";
import { parseNameConstraints, type NameConstraints } from "./name-constraints.ts";

/** A parsed X.509 certificate, with the fields that chain verification needs (RFC 5280 §4). */
export interface Certificate {
  /** The certificate as parsed by OpenSSL, which provides the key, signature, dates and serial number. */
  readonly x509: X509Certificate;
  /** The DER encodings of the subject and the issuer, in hexadecimal. Go compares these names byte by byte. */
  readonly subject: string;
  readonly issuer: string;
  /** The DER encoding of the signature algorithm and its parameters, in hexadecimal. */
  readonly signatureAlgorithm: string;
  /** Whether this is an X.509 v3 certificate. Older versions have no extensions, so they cannot state their purpose. */
  readonly isVersion3: boolean;
  /** Whether the certificate is a CA. Undefined if it has no basic constraints. */
  readonly isCA: boolean | undefined;
  /** The maximum number of intermediate CAs between this certificate and the leaf. Undefined if there is no limit. */
  readonly maxPathLength: number | undefined;
  /** Whether its key may sign certificates. A key with no stated key usage may be used for anything. */
  readonly maySign: boolean;
  /** The extended key usages, as object identifiers. Undefined if the certificate is valid for any purpose. */
  readonly purposes: readonly string[] | undefined;
  readonly names: CertificateNames;
  /** The names for which this CA may issue certificates. */
  readonly constraints: NameConstraints | undefined;
  /** Whether it has a critical extension that this code does not handle. Such a certificate must be rejected. */
  readonly hasUnhandledCriticalExtension: boolean;
}

const VERSION = 0xa0;
const EXTENSIONS = 0xa3;
const BOOLEAN = 0x01;
const INTEGER = 0x02;
/** The tag of a distribution point's name, and also of the full name inside it. */
const POINT_NAME = 0xa0;

/** The object identifiers of extensions (2.5.29.N), DER-encoded in hexadecimal. */
const KEY_USAGE = "551d0f";
const ALTERNATIVE_NAMES = "551d11";
const BASIC_CONSTRAINTS = "551d13";
const NAME_CONSTRAINTS = "551d1e";
const DISTRIBUTION_POINTS = "551d1f";
const EXTENDED_KEY_USAGE = "551d25";
/**
 * Extensions that may be critical but need no check here: CRL distribution points, policies, the authority key
 * identifier and extended key usage.
 */
const IGNORABLE_EXTENSIONS = new Set([
  DISTRIBUTION_POINTS,
  "551d20",
  "551d21",
  "551d23",
  "551d24",
  EXTENDED_KEY_USAGE,
  "551d36",
]);

/** keyCertSign is the sixth bit from the left. */
const KEY_CERT_SIGN = 0x04;

interface Extension {
  readonly isCritical: boolean;
  readonly value: Uint8Array;
}

/** Parses a certificate. Throws if it is malformed or has a duplicate extension. */
export function readCertificate(x509: X509Certificate): Certificate {
  const [toBeSigned, algorithm] = innerElements(derElements(x509.raw)[0]);
  const allFields = innerElements(toBeSigned);
  const fields = allFields.filter(({ tag }) => tag !== VERSION);
  // The fields are serial number, algorithm, issuer, validity, subject and key.
  const [, , issuer, , subject] = fields;
  const extensions = parseExtensions(fields.find(({ tag }) => tag === EXTENSIONS));
  checkDistributionPoints(extensions.get(DISTRIBUTION_POINTS));
  const names = extensions.get(ALTERNATIVE_NAMES);
  const constraints = extensions.get(NAME_CONSTRAINTS);
  const parsed = {
    names: names ? parseAlternativeNames(names.value) : NO_NAMES,
    constraints: constraints && parseNameConstraints(constraints.value),
  };
  return {
    x509,
    subject: contentHex(subject),
    issuer: contentHex(issuer),
    signatureAlgorithm: contentHex(algorithm),
    isVersion3: innerElements(allFields.find(({ tag }) => tag === VERSION))[0]?.content[0] === 2,
    ...basicConstraints(extensions.get(BASIC_CONSTRAINTS)),
    maySign: maySign(extensions.get(KEY_USAGE)),
    purposes: parsePurposes(x509, extensions.get(EXTENDED_KEY_USAGE)),
    ...parsed,
    hasUnhandledCriticalExtension: [...extensions].some(
      ([id, { isCritical }]) => isCritical && !isHandledExtension(id, parsed),
    ),
  };
}

/**
 * Rejects CRL distribution points with relative names, as Go does. OpenSSL copies the issuer's name for each of them,
 * so a 20 KB certificate can take seconds.
 */
function checkDistributionPoints(extension: Extension | undefined): void {
  const parts = innerElements(extension && derElements(extension.value)[0]).flatMap(innerElements);
  if (parts.some(({ tag, content }) => tag === POINT_NAME && content[0] !== POINT_NAME))
    throw new Error("x509: invalid CRL distribution point");
}

function parsePurposes(x509: X509Certificate, extension: Extension | undefined): readonly string[] | undefined {
  if (!extension) return undefined;
  // Despite its type, `keyUsage` is undefined if the extension cannot be parsed.
  const purposes = x509.keyUsage as readonly string[] | undefined;
  if (!purposes) throw new Error("x509: invalid extended key usages");
  return purposes.length > 0 ? purposes : undefined;
}

function isHandledExtension(id: string, { names, constraints }: Pick<Certificate, "names" | "constraints">): boolean {
  if (id === ALTERNATIVE_NAMES) return names !== NO_NAMES;
  if (id === NAME_CONSTRAINTS) return constraints?.isComplete === true;
  return id === KEY_USAGE || id === BASIC_CONSTRAINTS || IGNORABLE_EXTENSIONS.has(id);
}

function parseExtensions(element: DerElement | undefined): ReadonlyMap<string, Extension> {
  const extensions = new Map<string, Extension>();
  for (const extension of element ? innerElements(derElements(element.content)[0]) : []) {
    const [id, ...rest] = innerElements(extension);
    const value = rest.at(-1);
    if (!id || value?.tag !== OCTET_STRING) throw new Error("x509: malformed extension");
    if (extensions.has(contentHex(id))) throw new Error("x509: certificate contains duplicate extensions");
    const isCritical = rest.length > 1 && rest[0]?.tag === BOOLEAN && rest[0].content[0] !== 0;
    extensions.set(contentHex(id), { isCritical, value: value.content });
  }
  return extensions;
}

function basicConstraints(extension: Extension | undefined): Pick<Certificate, "isCA" | "maxPathLength"> {
  if (!extension) return { isCA: undefined, maxPathLength: undefined };
  const fields = innerElements(derElements(extension.value)[0]);
  const isCA = fields.some(({ tag, content }) => tag === BOOLEAN && content[0] !== 0);
  const length = fields.find(({ tag }) => tag === INTEGER);
  return { isCA, maxPathLength: length && Number.parseInt(contentHex(length) || "0", 16) };
}

function maySign(extension: Extension | undefined): boolean {
  if (!extension) return true;
  // The first byte of a BIT STRING is the number of unused bits in its last byte. The bits follow.
  const bits = derElements(extension.value)[0]?.content.subarray(1) ?? [];
  return bits.every((byte) => byte === 0) || ((bits[0] ?? 0) & KEY_CERT_SIGN) !== 0;
}
