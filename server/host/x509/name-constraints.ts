import { isIP } from "node:net";
import { addressText, NAME_KINDS, namesOf, type CertificateNames } from "./certificate-names.ts";
import { derElements, type DerElement } from "./der.ts";

/** A CA's name constraints: the names for which it may and may not issue certificates (RFC 5280 §4.2.1.10). */
export interface NameConstraints {
  readonly permitted: CertificateNames;
  readonly excluded: CertificateNames;
  /** False: it speaks of other kinds of names, too, which nobody here looks at. */
  readonly isComplete: boolean;
}

const PERMITTED = 0xa0;
const EXCLUDED = 0xa1;

/** What stands in the extension. */
export function constraintsIn(extension: Uint8Array): NameConstraints {
  const parts = derElements(derElements(extension)[0]?.content ?? new Uint8Array());
  const of = (wanted: number): readonly DerElement[] =>
    parts
      .filter(({ tag }) => tag === wanted)
      .flatMap(({ content }) => derElements(content))
      // A subtree is a name and, in theory, how deep it goes.
      .flatMap(({ content }) => derElements(content).slice(0, 1));
  const [permitted, excluded] = [of(PERMITTED), of(EXCLUDED)];
  const isComplete = [...permitted, ...excluded].every(({ tag }) => NAME_KINDS.has(tag));
  return { permitted: namesOf(permitted, [8, 32]), excluded: namesOf(excluded, [8, 32]), isComplete };
}

/** Why constraints forbid that a certificate has these names; undefined: they do not. */
export function constraintRefusal(
  { permitted, excluded }: NameConstraints,
  names: CertificateNames,
): string | undefined {
  for (const { kind, of, isWithin } of RULES) {
    const [only, never] = [of(permitted), of(excluded)];
    if (only.length === 0 && never.length === 0) continue;
    for (const name of of(names)) {
      if (only.length > 0 && !only.some((constraint) => isWithin(name, constraint, false))) {
        return `${kind} ${JSON.stringify(textOf(name))} is not permitted by any constraint`;
      }
      if (never.some((constraint) => isWithin(name, constraint, true))) {
        return `${kind} ${JSON.stringify(textOf(name))} is excluded by a constraint`;
      }
    }
  }
  return undefined;
}

type Name = string | Uint8Array;

interface Rule {
  readonly kind: string;
  readonly of: (names: CertificateNames) => readonly Name[];
  /** What cannot be compared is outside of what is permitted and within what is excluded. */
  readonly isWithin: (name: Name, constraint: Name, isExcluding: boolean) => boolean;
}

const RULES: readonly Rule[] = [
  { kind: "IP address", of: ({ addresses }) => addresses, isWithin: isInNetwork },
  { kind: "DNS name", of: ({ hosts }) => hosts, isWithin: isInDomain },
  {
    kind: "URI",
    of: ({ uris }) => uris,
    isWithin: (uri, domain, isExcluding) => {
      const host = hostOfUri(String(uri));
      return host === undefined ? isExcluding : isInDomain(host, domain, isExcluding);
    },
  },
  { kind: "email address", of: ({ emails }) => emails, isWithin: isMailbox },
];

function isInNetwork(address: Name, network: Name): boolean {
  if (typeof address === "string" || typeof network === "string" || network.length !== 2 * address.length) return false;
  return address.every(
    (byte, index) => ((byte ^ (network[index] ?? 0)) & (network[address.length + index] ?? 0)) === 0,
  );
}

/** `example.com` holds itself and everything below it, `.example.com` only what is below, and nothing at all everything. */
function isInDomain(name: Name, domain: Name, isExcluding: boolean): boolean {
  const [host, within] = [String(name).toLowerCase(), String(domain).toLowerCase()];
  if (within === "" || host === within) return true;
  if (host.endsWith(within.startsWith(".") ? within : `.${within}`)) return true;
  // A star could stand for the very host that is excluded.
  return isExcluding && host.startsWith("*.") && within.slice(within.indexOf(".")) === host.slice(1);
}

/** A constraint is a mailbox, or the domain of many. */
function isMailbox(email: Name, constraint: Name, isExcluding: boolean): boolean {
  const [mailbox, wanted] = [splitMailbox(String(email)), splitMailbox(String(constraint))];
  if (mailbox.local === undefined) return isExcluding;
  if (wanted.local === undefined) return isInDomain(mailbox.domain, wanted.domain, isExcluding);
  return mailbox.local === wanted.local && mailbox.domain === wanted.domain;
}

function splitMailbox(text: string): { readonly local: string | undefined; readonly domain: string } {
  const at = text.lastIndexOf("@");
  return { local: at < 0 ? undefined : text.slice(0, at), domain: text.slice(at + 1).toLowerCase() };
}

/** Undefined: it has none, or an address, neither of which can be in a domain. */
function hostOfUri(uri: string): string | undefined {
  const host = URL.parse(uri)?.hostname ?? "";
  return host === "" || host.startsWith("[") || isIP(host) !== 0 ? undefined : host;
}

function textOf(name: Name): string {
  return typeof name === "string" ? name : addressText(name);
}
