import { lookup, reverse } from "node:dns/promises";
import { verifyHostname, type CertificateNames } from "./certificate-names.ts";

/** The DNS lookups that the check needs. Tests provide their own implementation. */
export interface NameService {
  /** Returns the host names of an IP address. */
  readonly reverseLookup: (address: string) => Promise<readonly string[]>;
  /** Returns the IP addresses of a host name. */
  readonly lookupAddresses: (name: string) => Promise<readonly string[]>;
}

/** The system's resolver. */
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

/**
 * Resolves with true as soon as one result is true, so that a slow lookup does not delay a caller that matches another
 * name.
 */
function anyTrue(results: readonly Promise<boolean>[]): Promise<boolean> {
  const successes = results.map(async (result) => {
    if (!(await result)) throw new Error("no");
    return true;
  });
  return Promise.any(successes).catch(() => false);
}

/**
 * Treats a failed lookup as an empty result. If nothing matches, the caller is rejected with the mismatch error instead
 * of the DNS error.
 */
async function orEmpty(result: Promise<readonly string[]>): Promise<readonly string[]> {
  return result.catch(() => []);
}
