import { lookup, reverse } from "node:dns/promises";
import { verifyHostname, type CertificateNames } from "./certificate-names.ts";

/** The two questions to the name service, so that a test can answer them. */
export interface NameService {
  /** The names of an address. */
  readonly reverseLookup: (address: string) => Promise<readonly string[]>;
  /** The addresses of a name. */
  readonly lookupAddresses: (name: string) => Promise<readonly string[]>;
}

/** The machine's name service. */
export const systemNameService: NameService = {
  reverseLookup: reverse,
  lookupAddresses: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
};

/**
 * Checks that a certificate's names match the address that the caller connects from, so that a stolen member key is
 * useless elsewhere (etcd's client/pkg/transport: checkCertSAN). Returns the reason for rejection, or undefined if a
 * name matches or the certificate names no host.
 */
export async function verifyCallerAddress(
  names: CertificateNames,
  address: string,
  service: NameService = systemNameService,
): Promise<string | undefined> {
  const { addresses, hosts } = names;
  if (addresses.length > 0) {
    const mismatch = verifyHostname(names, address);
    if (mismatch === undefined || hosts.length === 0) return mismatch;
  }
  if (hosts.length === 0 || (await matchesAnyHost(address, hosts, service))) return undefined;
  const list = hosts.map((host) => JSON.stringify(host)).join(" ");
  return `tls: ${JSON.stringify(address)} does not match any of DNSNames [${list}]`;
}

async function matchesAnyHost(address: string, hosts: readonly string[], service: NameService): Promise<boolean> {
  const exactHosts = hosts.filter((host) => !host.startsWith("*."));
  const suffixes = hosts.filter((host) => host.startsWith("*.")).map((host) => host.slice(1));
  const reverseNames = (await orEmpty(service.reverseLookup(address))).map((name) => name.replace(/\.$/, ""));
  if (reverseNames.some((name) => exactHosts.includes(name) || suffixes.some((suffix) => name.endsWith(suffix))))
    return true;
  return anyTrue(exactHosts.map(async (host) => (await orEmpty(service.lookupAddresses(host))).includes(address)));
}

/** True as soon as one of them is: no name that is slow to look up holds up a caller whom another one lets in. */
function anyTrue(results: readonly Promise<boolean>[]): Promise<boolean> {
  const successes = results.map(async (result) => {
    if (!(await result)) throw new Error("no");
    return true;
  });
  return Promise.any(successes).catch(() => false);
}

/** A name that cannot be looked up has no addresses, and the other way round: the caller is refused in words of its own. */
async function orEmpty(result: Promise<readonly string[]>): Promise<readonly string[]> {
  return result.catch(() => []);
}
