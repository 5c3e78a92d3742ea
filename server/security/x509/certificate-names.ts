import { isIP } from "node:net";
import { derElements, type DerElement } from "./der.ts";

/** The subject alternative names of a certificate, or the names in a CA's name constraints (RFC 5280 §4.2.1.6). */
export interface CertificateNames {
  readonly hosts: readonly string[];
  /** IP addresses of 4 or 16 bytes. In name constraints they are twice as long, because a mask follows the address. */
  readonly addresses: readonly Uint8Array[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
}

export const NO_NAMES: CertificateNames = { hosts: [], addresses: [], emails: [], uris: [] };

/** The tags of GeneralName. */
const EMAIL = 0x81;
const HOST = 0x82;
const URI = 0x86;
const ADDRESS = 0x87;
/** The kinds of names that are evaluated. Others are ignored. */
export const SUPPORTED_NAME_TAGS: ReadonlySet<number> = new Set([EMAIL, HOST, URI, ADDRESS]);

/**
 * Parses the subject alternative name extension. Returns the `NO_NAMES` object itself if the extension has no name of a
 * supported kind.
 */
export function parseAlternativeNames(extension: Uint8Array): CertificateNames {
  return parseGeneralNames(derElements(derElements(extension)[0]?.content ?? new Uint8Array()), [4, 16]);
}

/** Groups GeneralName elements by kind. Throws if the length of an IP address is not in `addressLengths`. */
export function parseGeneralNames(
  elements: readonly DerElement[],
  addressLengths: readonly number[],
): CertificateNames {
  if (!elements.some(({ tag }) => SUPPORTED_NAME_TAGS.has(tag))) return NO_NAMES;
  const contentsWithTag = (nameTag: number): readonly Uint8Array[] =>
    elements.filter(({ tag }) => tag === nameTag).map(({ content }) => content);
  const stringsWithTag = (nameTag: number): readonly string[] =>
    contentsWithTag(nameTag).map((bytes) => Buffer.from(bytes).toString("latin1"));
  const addresses = contentsWithTag(ADDRESS);
  const invalid = addresses.find(({ length }) => !addressLengths.includes(length));
  if (invalid) throw new Error(`x509: cannot parse IP address of length ${String(invalid.length)}`);
  return { hosts: stringsWithTag(HOST), addresses, emails: stringsWithTag(EMAIL), uris: stringsWithTag(URI) };
}

/**
 * Checks that a certificate is valid for a host, like VerifyHostname in Go's crypto/x509. Only subject alternative
 * names count, and a wildcard matches only the whole first label. Returns the reason for rejection, or undefined if a
 * name matches.
 */
export function verifyHostname(names: CertificateNames, host: string): string | undefined {
  const { hosts, addresses } = names;
  // Go does not treat an address with a zone as an IP address, so it matches no certificate.
  if (isIP(host) !== 0 && !host.includes("%")) {
    const hostAddress = addressBytes(host);
    if (addresses.some((address) => hostAddress.equals(address))) return undefined;
    if (addresses.length === 0)
      return `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`;
    return `x509: certificate is valid for ${addresses.map(formatIpAddress).join(", ")}, not ${host}`;
  }
  if (hosts.some((pattern) => matchesPattern(pattern, host))) return undefined;
  if (hosts.length === 0) return `x509: certificate is not valid for any names, but wanted to match ${host}`;
  return `x509: certificate is valid for ${hosts.join(", ")}, not ${host}`;
}

function matchesPattern(pattern: string, host: string): boolean {
  const hostLabels = host.toLowerCase().replace(/\.$/, "").split(".");
  const labels = pattern.toLowerCase().split(".");
  if (hostLabels.includes("") || labels.length !== hostLabels.length) return false;
  return labels.every(
    (label, index) => label === hostLabels[index] || (index === 0 && label === "*" && labels.length > 1),
  );
}

function addressBytes(text: string): Buffer {
  const address = text.replace(/^::ffff:(?=[\d.]+$)/i, "");
  if (isIP(address) === 4) return Buffer.from(address.split(".").map(Number));
  // The URL parser normalizes an IPv6 address, and converts a trailing dotted IPv4 part to two hexadecimal groups.
  const [head = "", tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const [first, last] = [splitGroups(head), splitGroups(tail)];
  const zeros = Array<string>(8 - first.length - last.length).fill("0");
  return Buffer.from([...first, ...zeros, ...last].map((group) => group.padStart(4, "0")).join(""), "hex");
}

function splitGroups(text: string | undefined): readonly string[] {
  return text ? text.split(":") : [];
}

export function formatIpAddress(address: Uint8Array): string {
  if (address.length === 4) return address.join(".");
  const groups = Buffer.from(address).toString("hex").match(/.{4}/g) ?? [];
  return new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1);
}
