import { isIP } from "node:net";
import { formatIpAddress, SUPPORTED_NAME_TAGS, parseGeneralNames, type CertificateNames } from "./certificate-names.ts";
import { derElements, type DerElement } from "./der.ts";

/** A CA's name constraints: the names for which it may and may not issue certificates (RFC 5280 §4.2.1.10). */
export interface NameConstraints {
  readonly permitted: CertificateNames;
  readonly excluded: CertificateNames;
  /** False if the constraints also cover kinds of names that this code does not check. */
  readonly isComplete: boolean;
}

const PERMITTED = 0xa0;
const EXCLUDED = 0xa1;

/** Parses the name constraints extension. */
export function parseNameConstraints(extension: Uint8Array): NameConstraints {
  const parts = derElements(derElements(extension)[0]?.content ?? new Uint8Array());
  const subtreesWithTag = (subtreesTag: number): readonly DerElement[] =>
    parts
      .filter(({ tag }) => tag === subtreesTag)
      .flatMap(({ content }) => derElements(content))
      // A subtree is a name followed by optional depth limits, which are unused in practice.
      .flatMap(({ content }) => derElements(content).slice(0, 1));
  const [permitted, excluded] = [subtreesWithTag(PERMITTED), subtreesWithTag(EXCLUDED)];
  const isComplete = [...permitted, ...excluded].every(({ tag }) => SUPPORTED_NAME_TAGS.has(tag));
  return {
    permitted: parseGeneralNames(permitted, [8, 32]),
    excluded: parseGeneralNames(excluded, [8, 32]),
    isComplete,
  };
}

/**
 * Checks a certificate's names against a CA's constraints. Returns the reason for rejection, or undefined if all names
 * are allowed.
 */
export function checkNameConstraints(
  { permitted, excluded }: NameConstraints,
  names: CertificateNames,
): string | undefined {
  for (const { kind, select, isWithin } of RULES) {
    const [permittedNames, excludedNames] = [select(permitted), select(excluded)];
    if (permittedNames.length === 0 && excludedNames.length === 0) continue;
    for (const name of select(names)) {
      if (permittedNames.length > 0 && !permittedNames.some((constraint) => isWithin(name, constraint, false))) {
        return `${kind} ${JSON.stringify(formatName(name))} is not permitted by any constraint`;
      }
      if (excludedNames.some((constraint) => isWithin(name, constraint, true))) {
        return `${kind} ${JSON.stringify(formatName(name))} is excluded by a constraint`;
      }
    }
  }
  return undefined;
}

type Name = string | Uint8Array;

interface Rule {
  readonly kind: string;
  readonly select: (names: CertificateNames) => readonly Name[];
  /**
   * Checks whether a name matches a constraint. A name that cannot be compared matches no permitted constraint and
   * every excluded one.
   */
  readonly isWithin: (name: Name, constraint: Name, isExcluding: boolean) => boolean;
}

const RULES: readonly Rule[] = [
  { kind: "IP address", select: ({ addresses }) => addresses, isWithin: isInNetwork },
  { kind: "DNS name", select: ({ hosts }) => hosts, isWithin: isInDomain },
  {
    kind: "URI",
    select: ({ uris }) => uris,
    isWithin: (uri, domain, isExcluding) => {
      const host = uriHostname(String(uri));
      return host === undefined ? isExcluding : isInDomain(host, domain, isExcluding);
    },
  },
  { kind: "email address", select: ({ emails }) => emails, isWithin: matchesMailbox },
];

function isInNetwork(address: Name, network: Name): boolean {
  if (typeof address === "string" || typeof network === "string" || network.length !== 2 * address.length) return false;
  return address.every(
    (byte, index) => ((byte ^ (network[index] ?? 0)) & (network[address.length + index] ?? 0)) === 0,
  );
}

/**
 * Checks whether a name is in a domain. `example.com` matches itself and its subdomains, `.example.com` matches only
 * subdomains, and an empty domain matches everything.
 */
function isInDomain(name: Name, domain: Name, isExcluding: boolean): boolean {
  const [host, suffix] = [String(name).toLowerCase(), String(domain).toLowerCase()];
  if (suffix === "" || host === suffix) return true;
  if (host.endsWith(suffix.startsWith(".") ? suffix : `.${suffix}`)) return true;
  // A wildcard could match the excluded host.
  return isExcluding && host.startsWith("*.") && suffix.slice(suffix.indexOf(".")) === host.slice(1);
}

/** Checks an email address against a constraint, which is either a single mailbox or a domain. */
function matchesMailbox(email: Name, constraint: Name, isExcluding: boolean): boolean {
  const [mailbox, required] = [splitMailbox(String(email)), splitMailbox(String(constraint))];
  if (mailbox.local === undefined) return isExcluding;
  if (required.local === undefined) return isInDomain(mailbox.domain, required.domain, isExcluding);
  return mailbox.local === required.local && mailbox.domain === required.domain;
}

function splitMailbox(text: string): { readonly local: string | undefined; readonly domain: string } {
  const at = text.lastIndexOf("@");
  return { local: at < 0 ? undefined : text.slice(0, at), domain: text.slice(at + 1).toLowerCase() };
}

/**
 * Returns a URI's host name. Returns undefined if it has no host or its host is an IP address, because neither can be
 * in a domain.
 */
function uriHostname(uri: string): string | undefined {
  const host = URL.parse(uri)?.hostname ?? "";
  return host === "" || host.startsWith("[") || isIP(host) !== 0 ? undefined : host;
}

function formatName(name: Name): string {
  return typeof name === "string" ? name : formatIpAddress(name);
}
