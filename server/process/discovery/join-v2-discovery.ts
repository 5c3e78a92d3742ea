import { posix } from "node:path";
import { messageOf } from "../../lib/base/message-of.ts";
import { parseInitialCluster } from "../config/cluster/initial-cluster.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { discoveryFailure } from "./discovery-failure.ts";
import { isClusterFull, parseClusterSize } from "./discovery-registry.ts";
import { NoV2KeysError, UnavailableError, V2_NODE_EXISTS, V2KeysError, type V2Keys, type V2Node } from "./v2-keys.ts";

/**
 * The delay before the first retry, how many times it doubles, and the maximum number of retries. The values are
 * etcd's.
 */
const FIRST_PAUSE_MS = 2000;
const MAX_DOUBLINGS = 7;
const MAX_RETRIES = 2 ** 32 - 1;

/** The member that joins, and its connection to the discovery service. */
export interface JoiningMember {
  readonly keys: V2Keys;
  /** The discovery token's folder. */
  readonly folder: string;
  readonly memberId: bigint;
  /** This member's name and peer URLs, in the format of `--initial-cluster`. */
  readonly peers: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Registers this member under the token and waits until the expected number of members have registered (etcd's
 * v2discovery.JoinCluster). Returns them in the format of `--initial-cluster`.
 *
 * Reads are retried while the service is unavailable, but the registration is not. Any other failure rejects, for
 * example if the cluster is full, its size is not configured, this member is already registered, or a request times
 * out.
 */
export async function joinV2Discovery(member: JoiningMember): Promise<string> {
  const retries = new RetryBackoff(member);
  // Check before registering, so that a member that finds the cluster full leaves no entry behind.
  await readStatusWithRetries(member, retries);
  await register(member);
  for (;;) {
    const result = await waitForMembers(member, await readStatusWithRetries(member, retries));
    if (result instanceof UnavailableError) await retries.wait("waiting for other nodes", result);
    else return initialClusterText(result);
  }
}

interface ClusterStatus {
  readonly size: number;
  /** The members in order of registration. Each key is reduced to its last path segment. */
  readonly members: readonly V2Node[];
  readonly index: number;
}

/** Reads the expected size and the registered members, and retries while the service is unavailable. */
async function readStatusWithRetries(member: JoiningMember, retries: RetryBackoff): Promise<ClusterStatus> {
  for (;;) {
    try {
      return await readClusterStatus(member);
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      await retries.wait("cluster status check", error);
    }
  }
}

async function readClusterStatus(member: JoiningMember): Promise<ClusterStatus> {
  const { keys, folder } = member;
  const size = await readClusterSize(keys, posix.join("/", folder, "_config/size"));
  const { node, index } = await keys.get(folder).catch(throwRetryableOrFatal);
  const children = node.nodes.map((child) => ({ ...child, key: posix.basename(child.key) }));
  const members = children.filter(({ key }) => key !== "_config").toSorted((a, b) => a.createdIndex - b.createdIndex);
  if (isClusterFull(members, selfKey(member), size)) throw discoveryFailure("discovery: cluster is full");
  return { size, members: members.slice(0, size), index };
}

async function readClusterSize(keys: V2Keys, path: string): Promise<number> {
  const { node } = await keys.get(path).catch((error: unknown) => {
    if (error instanceof V2KeysError) {
      const advice = `write the cluster size to ${path}, using a new token for each cluster`;
      throw discoveryFailure(`discovery: size key not found: ${error.message}`, advice);
    }
    if (error instanceof NoV2KeysError) {
      throw discoveryFailure("discovery: bad discovery endpoint", "--discovery must point to an etcd v2 keys API");
    }
    return throwRetryableOrFatal(error);
  });
  const size = /^\d+$/.test(node.value) ? parseClusterSize(node.value) : undefined;
  if (size === undefined) throw discoveryFailure("discovery: size key is bad");
  return size;
}

/**
 * Registers this member, without retries. A write that failed may still have been applied, and a second attempt would
 * then find a duplicate.
 */
async function register(member: JoiningMember): Promise<void> {
  const { keys, folder, peers } = member;
  const path = posix.join("/", folder, selfKey(member));
  const { node } = await keys.create(path, peers).catch((error: unknown) => {
    if (error instanceof V2KeysError && error.code === V2_NODE_EXISTS) {
      const advice =
        "if this member was bootstrapped before, check its data directory; otherwise use a new discovery token";
      throw discoveryFailure("discovery: found duplicate id", advice);
    }
    return throwFatal(error);
  });
  // Wait until the key is visible. The next request lists the folder, and a different member of the discovery cluster
  // may serve it.
  await keys.waitForChange(node.createdIndex - 1, path, "key").catch(throwFatal);
}

/**
 * Waits until the expected number of members have registered, and returns them. Returns the error instead if the
 * service becomes unavailable.
 */
async function waitForMembers(
  member: JoiningMember,
  { size, members, index }: ClusterStatus,
): Promise<readonly V2Node[] | UnavailableError> {
  const { keys, folder, logger } = member;
  for (const { key } of members) {
    if (key === selfKey(member)) logger.info("found self from discovery server", { self: key });
    else logger.info("found peer from discovery server", { peer: key });
  }
  const foundMembers = [...members];
  let lastIndex = index;
  while (foundMembers.length < size) {
    const counts = { "found-peers": foundMembers.length, "needed-peers": size - foundMembers.length };
    logger.info("found peers from discovery server; waiting for more", counts);
    try {
      const { node } = await keys.waitForChange(lastIndex, folder, "folder");
      logger.info("found peer from discovery server", { peer: posix.basename(node.key) });
      foundMembers.push(node);
      lastIndex = node.modifiedIndex;
    } catch (error) {
      if (error instanceof UnavailableError) return error;
      throwRetryableOrFatal(error);
    }
  }
  logger.info("found all needed peers from discovery server", { "found-peers": foundMembers.length });
  return foundMembers;
}

function initialClusterText(members: readonly V2Node[]): string {
  const text = members.map(({ value }) => value).join(",");
  const cluster = parseInitialCluster(text);
  if (!cluster.ok) throw discoveryFailure(`discovery: invalid URL: ${cluster.reason}`);
  if (cluster.value.length === members.length) return text;
  throw discoveryFailure(
    "discovery: found duplicate name",
    "give every member a unique --name, and use a new discovery token",
  );
}

function selfKey({ memberId }: JoiningMember): string {
  return memberId.toString(16);
}

/** Rethrows an error that a retry may fix. Converts any other error to a fatal discovery failure. */
function throwRetryableOrFatal(error: unknown): never {
  if (error instanceof UnavailableError) throw error;
  return throwFatal(error);
}

function throwFatal(error: unknown): never {
  throw discoveryFailure(messageOf(error));
}

/** The exponential backoff between attempts. All steps of discovery share it, so the delay is never reset. */
class RetryBackoff {
  readonly #member: JoiningMember;
  #count = 0;

  constructor(member: JoiningMember) {
    this.#member = member;
  }

  async wait(reason: string, error: UnavailableError): Promise<void> {
    if (this.#count >= MAX_RETRIES) throw discoveryFailure("discovery: too many retries");
    const pauseMs = FIRST_PAUSE_MS * 2 ** Math.min(this.#count++, MAX_DOUBLINGS);
    const fields = { reason, backoff: `${String(pauseMs / 1000)}s`, error: error.message };
    this.#member.logger.warn("retry connecting to discovery service", fields);
    await pause(this.#member.clock, pauseMs);
  }
}
