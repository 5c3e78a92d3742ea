import { createHash } from "node:crypto";
import { Client, RpcError } from "../../server/client/client.ts";
import type { ClientTls } from "../../server/client/client-tls.ts";
import type { UserLogin } from "../../server/client/login.ts";
import type { HexId } from "../types/hex-id.ts";
import type { RunningMember } from "../types/cluster/running-member.ts";
import { memberHealth } from "./member-health.ts";
import { withPeerTls, peerRequest } from "./peer-request.ts";

export type { ClientTls, UserLogin };

/** The database's SHA-256 comes last. */
const TRAILER_BYTES = 32;
/** Databases are whole pages, and no page is smaller. */
const PAGE_UNIT_BYTES = 512;
/** The member writes its database into a file first, which takes minutes for many gigabytes. */
const FIRST_CHUNK_TIMEOUT_MS = 600_000;
const NEXT_CHUNK_TIMEOUT_MS = 60_000;

/**
 * Which member a snapshot is taken from if there is a choice: a follower has less to do than the leader. Alone: it has no
 * quorum behind it, and is all that there is.
 */
export type SourcePreference = "PreferFollower" | "Leader" | "Alone";

/** A member that can give a snapshot. */
export interface SnapshotSource {
  readonly endpoint: string;
  readonly memberId: HexId;
  readonly clusterId: HexId;
  readonly isLeader: boolean;
  readonly serverVersion: string;
  readonly etcdVersion: string;
  /** About how large the snapshot will be: at most this. */
  readonly dbSize: number;
}

/** No snapshot could be had; the sentence says why. */
export class SnapshotSourceError extends Error {
  override readonly name = "SnapshotSourceError";
}

/** An endpoint of a member with its peer URL, which tells the release. An external etcd has none. */
export interface SourceEndpoint {
  readonly endpoint: string;
  readonly peerUrl?: string;
}

/**
 * The healthy voters among the endpoints, the best one first: followers before the leader unless that is preferred, the
 * furthest log first; one that is alone need not be healthy, nor vote.
 * All must be of one cluster. Throws a SnapshotSourceError if there is none.
 */
export async function findSnapshotSources(
  endpoints: readonly SourceEndpoint[],
  preference: SourcePreference,
  tls?: ClientTls,
  user?: UserLogin,
): Promise<readonly SnapshotSource[]> {
  const results = await Promise.all(endpoints.map((endpoint) => checkEndpoint(endpoint, tls, user)));
  const healthy = results.flatMap(({ endpoint, health }) =>
    health.kind === "Running" && (preference === "Alone" || (health.healthy && !health.isLearner))
      ? [{ endpoint, member: health }]
      : [],
  );
  if (healthy.length === 0) {
    const reasons = results.map(({ endpoint, health }) => `${endpoint} ${describeUnusableMember(health)}`);
    throw new SnapshotSourceError(`no healthy member to take a snapshot from: ${reasons.join("; ")}`);
  }
  const clusters = new Set(healthy.map(({ member }) => member.clusterId));
  if (clusters.size > 1) {
    throw new SnapshotSourceError(`the endpoints belong to several clusters: ${[...clusters].join(", ")}`);
  }
  const rank = ({ isLeader }: RunningMember): number => (isLeader === (preference === "Leader") ? 0 : 1);
  return healthy
    .toSorted((a, b) => rank(a.member) - rank(b.member) || b.member.raftIndex - a.member.raftIndex)
    .map(({ endpoint, member }) => toSnapshotSource(endpoint, member));
}

async function checkEndpoint(
  { endpoint, peerUrl }: SourceEndpoint,
  tls: ClientTls | undefined,
  user: UserLogin | undefined,
) {
  const client = new Client({ endpoints: [endpoint], ...(tls && { tls }), ...(user && { user }) });
  const versionOptions = peerUrl === undefined ? { peerUrl: "", version: "" } : { peerUrl };
  try {
    return {
      endpoint,
      health: await memberHealth({ client, ...versionOptions, sendRequest: withPeerTls(peerRequest, tls) }),
    };
  } finally {
    client.close();
  }
}

function describeUnusableMember(health: Awaited<ReturnType<typeof memberHealth>>): string {
  if (health.kind === "Unreachable") return `does not respond (${health.message})`;
  if (health.kind === "LoginRequired") return "requires a login, because authentication is enabled";
  if (health.isLearner) return "is a learner";
  return `is not healthy (${health.errors.join(", ") || "no leader"})`;
}

function toSnapshotSource(endpoint: string, member: RunningMember): SnapshotSource {
  const { memberId, clusterId, isLeader, version, etcdVersion, dbSize } = member;
  return { endpoint, memberId, clusterId, isLeader, serverVersion: version, etcdVersion, dbSize };
}

/**
 * The bytes of a snapshot, as `etcdctl snapshot save` writes them to a file, a piece at a time: nothing is gathered. Its
 * SHA-256 is checked on the way; a snapshot that arrives damaged or not in full ends with a SnapshotSourceError.
 */
export async function* readSnapshot(endpoint: string, tls?: ClientTls, user?: UserLogin): AsyncGenerator<Uint8Array> {
  const client = new Client({ endpoints: [endpoint], ...(tls && { tls }), ...(user && { user }) });
  let stream: ReturnType<typeof client.maintenance.snapshot> | undefined;
  const check = new TrailerCheck();
  const idleTimer = new IdleTimer(() => stream?.cancel());
  try {
    if (user) await client.connect();
    stream = client.maintenance.snapshot({});
    idleTimer.start(FIRST_CHUNK_TIMEOUT_MS);
    for await (const { blob } of stream) {
      // Only the member's time counts, not that of whoever takes the pieces.
      idleTimer.stop();
      check.update(blob);
      yield blob;
      idleTimer.start(NEXT_CHUNK_TIMEOUT_MS);
    }
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    const reason = idleTimer.timeoutMessage ?? error.message;
    throw new SnapshotSourceError(
      `the snapshot of ${endpoint} was interrupted after ${String(check.bytes)} bytes: ${reason}; take the backup again`,
      { cause: error },
    );
  } finally {
    idleTimer.stop();
    client.close();
  }
  const problem = check.validate();
  if (problem === undefined) return;
  throw new SnapshotSourceError(`the snapshot of ${endpoint} arrived corrupt: ${problem}; take the backup again`);
}

/** How long a member may keep us waiting. */
class IdleTimer {
  /** What was waited for in vain. */
  timeoutMessage: string | undefined;
  readonly #onTimeout: () => void;
  #timer: NodeJS.Timeout | undefined;

  constructor(onTimeout: () => void) {
    this.#onTimeout = onTimeout;
  }

  start(timeoutMs: number): void {
    this.#timer = setTimeout(() => {
      this.timeoutMessage = `no data received for ${String(timeoutMs / 1000)} s`;
      this.#onTimeout();
    }, timeoutMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}

/** Hashes all but the last 32 bytes of a stream whose end is not known, and compares. */
class TrailerCheck {
  bytes = 0;
  readonly #hash = createHash("sha256");
  /** At most the length of a trailer: it may be one. */
  #tail: Uint8Array = new Uint8Array();

  update(chunk: Uint8Array): void {
    this.bytes += chunk.length;
    const tailBytes = Math.min(TRAILER_BYTES, this.#tail.length + chunk.length);
    const bytesFromTail = Math.max(0, tailBytes - chunk.length);
    this.#hash.update(this.#tail.subarray(0, this.#tail.length - bytesFromTail));
    this.#hash.update(chunk.subarray(0, chunk.length - (tailBytes - bytesFromTail)));
    const tail = new Uint8Array(tailBytes);
    tail.set(this.#tail.subarray(this.#tail.length - bytesFromTail));
    tail.set(chunk.subarray(chunk.length - (tailBytes - bytesFromTail)), bytesFromTail);
    this.#tail = tail;
  }

  /** What is wrong; undefined if nothing is. */
  validate(): string | undefined {
    if (this.bytes === 0) return "it is empty";
    if (this.bytes % PAGE_UNIT_BYTES !== TRAILER_BYTES) return `it is truncated at ${String(this.bytes)} bytes`;
    return this.#hash.digest().equals(this.#tail) ? undefined : "its hash does not match its content";
  }
}
