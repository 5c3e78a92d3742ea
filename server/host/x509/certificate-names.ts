import { isIP } from "node:net";
import { derElements, type DerElement } from "./der.ts";

/** The subject alternative names of a certificate, or the names in a CA's name constraints (RFC 5280 §4.2.1.6). */
export interface CertificateNames {
  readonly hosts: readonly string[];
  /** Four or sixteen bytes; in constraints twice as many, address and mask. */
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
/** Those that count. */
export const NAME_KINDS: ReadonlySet<number> = new Set([EMAIL, HOST, URI, ADDRESS]);

/** What stands in the extension; NO_NAMES itself if no name is of a kind that counts. */
export function namesIn(extension: Uint8Array): CertificateNames {
  return namesOf(derElements(derElements(extension)[0]?.content ?? new Uint8Array()), [4, 16]);
}

/** Addresses have `addressLengths`. Throws if one has not. */
export function namesOf(elements: readonly DerElement[], addressLengths: readonly number[]): CertificateNames {
  if (!elements.some(({ tag }) => NAME_KINDS.has(tag))) return NO_NAMES;
  const of = (wanted: number): readonly Uint8Array[] =>
    elements.filter(({ tag }) => tag === wanted).map(({ content }) => content);
  const texts = (wanted: number): readonly string[] => of(wanted).map((bytes) => Buffer.from(bytes).toString("latin1"));
  const addresses = of(ADDRESS);
  const odd = addresses.find(({ length }) => !addressLengths.includes(length));
  if (odd) throw new Error(`x509: cannot parse IP address of length ${String(odd.length)}`);
  return { hosts: texts(HOST), addresses, emails: texts(EMAIL), uris: texts(URI) };
}

/**
 * Why a certificate does not belong to the host that was called; undefined: it does. Only its alternative names count, and a
 * star stands for one whole label, the first (crypto/x509, VerifyHostname).
 */
export function hostRefusal(names: CertificateNames, host: string): string | undefined {
  const { hosts, addresses } = names;
  // With a zone it is no address to Go, and fits no certificate.
  if (isIP(host) !== 0 && !host.includes("%")) {
    const called = addressBytes(host);
    if (addresses.some((address) => called.equals(address))) return undefined;
    if (addresses.length === 0)
      return `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`;
    return `x509: certificate is valid for ${addresses.map(addressText).join(", ")}, not ${host}`;
  }
  if (hosts.some((pattern) => fitsPattern(pattern, host))) return undefined;
  if (hosts.length === 0) return `x509: certificate is not valid for any names, but wanted to match ${host}`;
  return `x509: certificate is valid for ${hosts.join(", ")}, not ${host}`;
}

function fitsPattern(pattern: string, host: string): boolean {
  const called = host.toLowerCase().replace(/\.$/, "").split(".");
  const labels = pattern.toLowerCase().split(".");
  if (called.includes("") || labels.length !== called.length) return false;
  return labels.every((label, index) => label === called[index] || (index === 0 && label === "*" && labels.length > 1));
}

function addressBytes(given: string): Buffer {
  const address = given.replace(/^::ffff:(?=[\d.]+$)/i, "");
  if (isIP(address) === 4) return Buffer.from(address.split(".").map(Number));
  // The parser of URLs writes every form of an address in one way, and the last two groups without dots.
  const [head = "", tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const [first, last] = [groupsOf(head), groupsOf(tail)];
  const zeros = Array<string>(8 - first.length - last.length).fill("0");
  return Buffer.from([...first, ...zeros, ...last].map((group) => group.padStart(4, "0")).join(""), "hex");
}

function groupsOf(text: string | undefined): readonly string[] {
  return text ? text.split(":") : [];
}

export function addressText(address: Uint8Array): string {
  if (address.length === 4) return address.join(".");
  const groups = Buffer.from(address).toString("hex").match(/.{4}/g) ?? [];
  return new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1);
}
