import { lookup, reverse } from "node:dns/promises";
import { hostRefusal, type CertificateNames } from "./certificate-names.ts";

/** The two questions to the name service, so that a test can answer them. */
export interface NameService {
  /** The names of an address. */
  readonly namesOf: (address: string) => Promise<readonly string[]>;
  /** The addresses of a name. */
  readonly addressesOf: (name: string) => Promise<readonly string[]>;
}

/** The machine's name service. */
export const systemNames: NameService = {
  namesOf: reverse,
  addressesOf: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
};

/**
 * Checks that a certificate's names match the address that the caller connects from, so that a stolen member key is
 * useless elsewhere (etcd's client/pkg/transport: checkCertSAN). Returns the reason for rejection, or undefined if a
 * name matches or the certificate names no host.
 */
export async function callerRefusal(
  names: CertificateNames,
  address: string,
  service: NameService = systemNames,
): Promise<string | undefined> {
  const { addresses, hosts } = names;
  if (addresses.length > 0) {
    const refusal = hostRefusal(names, address);
    if (refusal === undefined || hosts.length === 0) return refusal;
  }
  if (hosts.length === 0 || (await isNamed(address, hosts, service))) return undefined;
  const list = hosts.map((host) => JSON.stringify(host)).join(" ");
  return `tls: ${JSON.stringify(address)} does not match any of DNSNames [${list}]`;
}

async function isNamed(address: string, hosts: readonly string[], names: NameService): Promise<boolean> {
  const plain = hosts.filter((host) => !host.startsWith("*."));
  const suffixes = hosts.filter((host) => host.startsWith("*.")).map((host) => host.slice(1));
  const found = (await orNone(names.namesOf(address))).map((name) => name.replace(/\.$/, ""));
  if (found.some((name) => plain.includes(name) || suffixes.some((suffix) => name.endsWith(suffix)))) return true;
  return isAny(plain.map(async (host) => (await orNone(names.addressesOf(host))).includes(address)));
}

/** True as soon as one of them is: no name that is slow to look up holds up a caller whom another one lets in. */
function isAny(answers: readonly Promise<boolean>[]): Promise<boolean> {
  const yeses = answers.map(async (answer) => {
    if (!(await answer)) throw new Error("no");
    return true;
  });
  return Promise.any(yeses).catch(() => false);
}

/** A name that cannot be looked up has no addresses, and the other way round: the caller is refused in words of its own. */
async function orNone(answer: Promise<readonly string[]>): Promise<readonly string[]> {
  return answer.catch(() => []);
}
