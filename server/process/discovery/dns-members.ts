import type { ServerUrl } from "../config/values/server-url.ts";
import type { Logger } from "../../lib/ports/logger.ts";

/** The DNS lookups that discovery needs. */
export interface NameResolver {
  /** Returns the SRV records of a name such as `_service._tcp.domain`. */
  srv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** Resolves a host name to one IP address. */
  address(host: string): Promise<string>;
}

/** The domain and service to look up, and the identity of the local member. */
export interface DnsDiscoveryOptions {
  readonly domain: string;
  readonly serviceName: string | undefined;
  /**
   * This member's name. It is assigned to the SRV record that resolves to the same address as one of the `advertised`
   * peer URLs.
   */
  readonly selfName: string;
  readonly advertised: readonly ServerUrl[];
  readonly resolver: NameResolver;
  readonly logger: Logger;
}

/** etcd's two SRV services for members. The records of both are combined. */
const SERVICES = [
  { scheme: "https", service: "etcd-server-ssl" },
  { scheme: "http", service: "etcd-server" },
] as const;

/**
 * Discovers the initial members from SRV records, and returns them in the format of `--initial-cluster` (etcd's
 * srv.GetCluster). Records contain no member names, so the other members are numbered. A member's ID does not depend on
 * its name. Rejects if no record belongs to this member.
 */
export async function dnsMembers(options: DnsDiscoveryOptions): Promise<string> {
  const { domain, serviceName, selfName, logger } = options;
  const suffix = serviceName === undefined ? "" : `-${serviceName}`;
  const allMembers: string[] = [];
  const problems: string[] = [];
  for (const { scheme, service } of SERVICES) {
    const name = service + suffix;
    const { members, problem } = await lookUpService(options, scheme, name);
    allMembers.push(...members);
    if (problem !== undefined) problems.push(`error querying DNS SRV records for _${name} ${problem}`);
    logger.info(`get cluster for ${service} SRV`, {
      "service-scheme": scheme,
      "service-name": name,
      "discovery-srv": domain,
      "found-cluster": members,
      ...(problem !== undefined && { error: problem }),
    });
  }
  if (allMembers.length === 0) throw new Error(problems.join("\n"));
  for (const node of allMembers) logger.info("got bootstrap from DNS for etcd-server", { node });
  if (allMembers.some((member) => member.startsWith(`${selfName}=`))) return allMembers.join(",");
  throw new Error(
    `cannot find local etcd member ${JSON.stringify(selfName)} in SRV records: one record must resolve to ` +
      "a URL in --initial-advertise-peer-urls",
  );
}

interface LookupResult {
  readonly members: readonly string[];
  /** The reason why no members were found. */
  readonly problem: string | undefined;
}

async function lookUpService(
  options: DnsDiscoveryOptions,
  scheme: "http" | "https",
  service: string,
): Promise<LookupResult> {
  const { domain, selfName, resolver } = options;
  const members: string[] = [];
  let problem: string | undefined;
  try {
    const ownUrls = await resolveOwnUrls(options);
    let nextNumber = 0;
    for (const { name: target, port } of await resolver.srv(`_${service}._tcp.${domain}`)) {
      const host = target.replace(/\.$/, "");
      const address = await resolveHostPort(resolver, host, port).catch((error: unknown) => {
        problem = (error as Error).message;
      });
      if (address === undefined) continue;
      const ownUrl = ownUrls.get(address);
      const name = ownUrl ? selfName : String(nextNumber++);
      const url = `${scheme}://${host.includes(":") ? `[${host}]` : host}:${String(port)}`;
      if (ownUrl === undefined || ownUrl.scheme === scheme) members.push(`${name}=${url}`);
      else {
        problem = `bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${ownUrl.text}`;
      }
    }
  } catch (error) {
    problem = (error as Error).message;
  }
  return { members, problem: members.length > 0 ? undefined : (problem ?? "no records found") };
}

async function resolveOwnUrls({ advertised, resolver }: DnsDiscoveryOptions): Promise<ReadonlyMap<string, ServerUrl>> {
  const urlsByAddress = new Map<string, ServerUrl>();
  for (const url of advertised)
    if ("host" in url) urlsByAddress.set(await resolveHostPort(resolver, url.host, url.port), url);
  return urlsByAddress;
}

async function resolveHostPort(resolver: NameResolver, host: string, port: number): Promise<string> {
  return `${await resolver.address(host)}:${String(port)}`;
}
