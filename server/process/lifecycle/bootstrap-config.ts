import { Resolver } from "node:dns/promises";
import type { Config } from "../config/config.ts";
import type { DnsDiscoveryConfig, V2DiscoveryConfig, V3DiscoveryConfig } from "../config/cluster/discovery.ts";
import { formatInitialCluster, parseInitialCluster } from "../config/cluster/initial-cluster.ts";
import { resolveAddress } from "./resolve-address.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { BootstrapError, newClusterIdentity } from "../../member/data-dir/bootstrap/bootstrap.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { registryKeys } from "../discovery/discovery-registry.ts";
import { dnsMembers, type NameResolver } from "../discovery/dns-members.ts";
import { joinRegistry } from "../discovery/join-registry.ts";
import { joinV2Discovery } from "../discovery/join-v2-discovery.ts";
import { nodeConfig } from "./node-config.ts";
import { V2KeysClient } from "../discovery/v2-keys-client.ts";

/**
 * Returns the configuration with all initial members, using discovery if the flags do not list them. Call it only while
 * the data directory is empty. After that, the log determines the membership.
 */
export async function bootstrapConfig(config: Config, logger: Logger): Promise<Config> {
  const { discovery } = config;
  switch (discovery?.kind) {
    case undefined:
      return config;
    case "dns":
      return withMembers(config, await discoverFromDns(config, discovery, logger));
    case "v3":
      // A member that joins a running cluster gets the membership from the existing members.
      if (config.initialClusterState === "existing") return config;
      return withMembers(config, await discoverFromRegistry(config, discovery, logger));
    case "v2":
      if (config.initialClusterState === "existing") {
        throw new BootstrapError("discovery URL should not be set when joining existing initial cluster");
      }
      return withMembers(config, await discoverFromV2(config, discovery, logger));
  }
}

async function discoverFromRegistry(config: Config, discovery: V3DiscoveryConfig, logger: Logger): Promise<string> {
  logger.info("Bootstrapping cluster using v3 discovery.", {
    "discovery-token": discovery.token,
    "discovery-endpoints": discovery.endpoints.join(","),
  });
  const { memberId, peers } = localRegistration(config);
  // Imported lazily, because only v3 discovery needs the gRPC client.
  const { RegistryClient } = await import("../discovery/registry-client.ts");
  const registry = new RegistryClient(discovery);
  try {
    const keys = registryKeys(discovery.token, memberId);
    return await joinRegistry({ registry, keys, peers, clock: nodeClock, logger });
  } finally {
    registry.close();
  }
}

async function discoverFromV2(config: Config, { url, proxy }: V2DiscoveryConfig, logger: Logger): Promise<string> {
  logger.warn("V2 discovery is deprecated!");
  const keys = new V2KeysClient(url, proxy);
  if (keys.proxy !== undefined) logger.info("running proxy with discovery", { "proxy-url": keys.proxy });
  try {
    return await joinV2Discovery({ keys, folder: keys.folder, ...localRegistration(config), clock: nodeClock, logger });
  } finally {
    keys.close();
  }
}

/**
 * Returns the ID and the peer URLs that this member registers. The ID depends only on its own URLs and the cluster
 * token, so it does not change once the other members are known.
 */
function localRegistration(config: Config): { readonly memberId: bigint; readonly peers: string } {
  const { selfId: memberId } = newClusterIdentity(nodeConfig(config).cluster);
  return { memberId, peers: formatInitialCluster(config.initialCluster) };
}

async function discoverFromDns(
  config: Config,
  { domain, serviceName }: DnsDiscoveryConfig,
  logger: Logger,
): Promise<string> {
  const { name: selfName, initialAdvertisePeerUrls: advertised } = config;
  try {
    return await dnsMembers({ domain, serviceName, selfName, advertised, resolver: systemResolver(), logger });
  } catch (error) {
    const reason = (error as Error).message;
    throw new BootstrapError(`error setting up initial cluster: ${reason}`, { cause: error });
  }
}

function systemResolver(): NameResolver {
  const resolver = new Resolver();
  return {
    srv: (name) => resolver.resolveSrv(name),
    address: resolveAddress,
  };
}

function withMembers(config: Config, text: string): Config {
  const members = parseInitialCluster(text);
  if (!members.ok) throw new BootstrapError(`discovery: invalid peer URL: ${members.reason}`);
  return { ...config, initialCluster: members.value };
}
