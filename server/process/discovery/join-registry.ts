import { BootstrapError } from "../../member/data-dir/bootstrap/bootstrap.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { discoveryFailure } from "./discovery-failure.ts";
import { initialClusterText, sortByRegistration, isClusterFull, parseClusterSize } from "./discovery-registry.ts";
import type { RegisteredMember, RegistryKeys } from "./discovery-registry.ts";

/** The delay before the first retry, and how many times it doubles (etcd's maxExponentialRetries). */
const FIRST_PAUSE_MS = 2000;
const MAX_DOUBLINGS = 7;

/** The operations of a discovery service. Any call may fail, and is then retried. */
export interface Registry {
  readValue(key: string): Promise<string | undefined>;
  listMembers(prefix: string): Promise<{ readonly members: readonly RegisteredMember[]; readonly revision: bigint }>;
  write(key: string, value: string): Promise<void>;
  /**
   * Resolves once a key under the prefix is written at or after `fromRevision`. It also resolves if the watch ends
   * first.
   */
  waitForChange(prefix: string, fromRevision: bigint): Promise<void>;
}

/** The member that joins, and its connection to the registry. */
export interface JoiningMember {
  readonly registry: Registry;
  readonly keys: RegistryKeys;
  /** This member's name and peer URLs, in the format of `--initial-cluster`. */
  readonly peers: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Registers this member and waits until the expected number of members have registered (etcd's
 * v3discovery.JoinCluster). Returns them in the format of `--initial-cluster`. It retries forever while the registry is
 * unreachable, and rejects if the cluster is full or its size is missing or invalid.
 */
export async function joinRegistry(member: JoiningMember): Promise<string> {
  const { registry, keys, peers, logger } = member;
  await retryWithBackoff(member, "cluster status check", () => readClusterStatus(member));
  await retryWithBackoff(member, "register member itself", () => registry.write(keys.self, peers));
  logger.info("register member itself successfully", { memberKey: keys.self, memberInfo: peers });
  for (;;) {
    const { size, members, revision } = await retryWithBackoff(member, "cluster status check", () =>
      readClusterStatus(member),
    );
    if (members.length >= size) {
      const cluster = initialClusterText(members, size);
      logger.info("discovery joined cluster successfully", { cluster });
      return cluster;
    }
    logger.info("waiting for peers from discovery service", { clusterSize: size, "found-peers": members.length });
    await retryWithBackoff(member, "wait for peers", () => registry.waitForChange(keys.members, revision + 1n));
  }
}

interface ClusterStatus {
  readonly size: number;
  readonly members: readonly RegisteredMember[];
  readonly revision: bigint;
}

async function readClusterStatus({ registry, keys }: JoiningMember): Promise<ClusterStatus> {
  const text = await registry.readValue(keys.size);
  if (text === undefined) throw discoveryFailure("discovery: size key not found");
  const size = parseClusterSize(text);
  if (size === undefined) throw discoveryFailure("discovery: size key is bad");
  const { members: entries, revision } = await registry.listMembers(keys.members);
  const members = sortByRegistration(entries);
  if (isClusterFull(members, keys.self, size)) throw discoveryFailure("discovery: cluster is full");
  return { size, members, revision };
}

async function retryWithBackoff<T>(
  { clock, logger }: JoiningMember,
  reason: string,
  attempt: () => Promise<T>,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof BootstrapError) throw error;
      const pauseMs = FIRST_PAUSE_MS * 2 ** Math.min(retries, MAX_DOUBLINGS);
      const fields = { reason, backoff: `${String(pauseMs / 1000)}s`, error: (error as Error).message };
      logger.warn("retry connecting to discovery service", fields);
      await pause(clock, pauseMs);
    }
  }
}
