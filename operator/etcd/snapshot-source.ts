import { createHash } from "node:crypto";
import { FOLLOWS_REDIRECTS } from "../../server/client/calls.ts";
import { RpcError } from "../../server/client/client.ts";
import type { ClientTls } from "../../server/client/client-tls.ts";
import type { UserLogin } from "../../server/client/login.ts";
import { hasOwnCorruptAlarm } from "../types/cluster/corrupt-alarm.ts";
import type { HexId } from "../types/hex-id.ts";
import type { RunningMember } from "../types/cluster/running-member.ts";
import { fetchIdentity } from "./identity.ts";
import { maintenanceClient } from "./maintenance-client.ts";
import { memberHealth } from "./member-health.ts";
import { withPeerTls, peerRequest } from "./peer-request.ts";
import { isLoginRefusal } from "./external-etcd.ts";

export type { ClientTls, UserLogin };

/** A snapshot ends with the SHA-256 of its database. */
const TRAILER_BYTES = 32;
/** A database consists of whole pages, and no page is smaller than this. */
const MIN_PAGE_BYTES = 512;
/**
 * The timeout for the first chunk. The member first writes its database to a file, which takes minutes for many
 * gigabytes, and reports no progress meanwhile. The timeout therefore grows with the database.
 */
const FIRST_CHUNK_TIMEOUT_MS = 600_000;
const FIRST_CHUNK_MS_PER_GIBIBYTE = 120_000;
const NEXT_CHUNK_TIMEOUT_MS = 60_000;

/**
 * The kind of member to take a snapshot from if there is a choice. A follower has less load than the leader.
 * `AllowWithoutQuorum` also accepts a member without a quorum, which may be the only member left.
 */
export type SourcePreference = "PreferFollower" | "Leader" | "AllowWithoutQuorum";

/** A member that can provide a snapshot. */
export interface SnapshotSource {
  readonly endpoint: string;
  readonly memberId: HexId;
  readonly clusterId: HexId;
  readonly isLeader: boolean;
  readonly serverVersion: string;
  readonly etcdVersion: string;
  /** An estimate of the snapshot's size, which is also an upper bound. */
  readonly dbSize: number;
  /** Whether the member reports damage in its data. */
  readonly isDamaged: boolean;
  /** Why the member's data may be wrong. */
  readonly logTrouble?: string;
}

/** The error for a snapshot that could not be obtained. Its message gives the reason. */
export class SnapshotSourceError extends Error {
  override readonly name = "SnapshotSourceError";
}

/** The error for members that could not be checked, of which at least one requires a login. */
export class LoginRequiredError extends SnapshotSourceError {}

/**
 * A member's client endpoint, and the peer URL at which it reports its Kvorum version and its damage. `peerUrl` is
 * omitted for an external etcd.
 */
export interface SourceEndpoint {
  readonly endpoint: string;
  readonly peerUrl?: string;
}

/**
 * Returns the healthy voters among the endpoints, best first. Followers come before the leader, unless the leader is
 * preferred. Ties go to the member with the highest Raft index. With the preference `AllowWithoutQuorum`, the result
 * also includes unhealthy members and learners. Damaged members are included only if no other member qualifies.
 *
 * Throws a SnapshotSourceError if no member qualifies, or if the qualifying members belong to different clusters.
 */
export async function findSnapshotSources(
  endpoints: readonly SourceEndpoint[],
  preference: SourcePreference,
  tls?: ClientTls,
  user?: UserLogin,
): Promise<readonly SnapshotSource[]> {
  const results = await Promise.all(endpoints.map((endpoint) => checkEndpoint(endpoint, tls, user)));
  const candidates = results.flatMap(({ endpoint, health, isDamaged }) =>
    health.kind === "Running" && (preference === "AllowWithoutQuorum" || (health.healthy && !health.isLearner))
      ? [{ endpoint, member: health, isDamaged }]
      : [],
  );
  if (candidates.length === 0) {
    const reasons = results.map(({ endpoint, health }) => `${endpoint} ${describeUnusableMember(health)}`);
    const message = `no healthy member to take a snapshot from: ${reasons.join("; ")}`;
    const isLoginRequired = results.some(({ health }) => health.kind === "LoginRequired");
    throw isLoginRequired ? new LoginRequiredError(message) : new SnapshotSourceError(message);
  }
  const clusters = new Set(candidates.map(({ member }) => member.clusterId));
  if (clusters.size > 1) {
    throw new SnapshotSourceError(`the endpoints belong to several clusters: ${[...clusters].join(", ")}`);
  }
  const rank = ({ isLeader }: RunningMember): number => (isLeader === (preference === "Leader") ? 0 : 1);
  const intact = candidates.filter(({ isDamaged }) => !isDamaged);
  return (intact.length > 0 ? intact : candidates)
    .toSorted((a, b) => rank(a.member) - rank(b.member) || b.member.raftIndex - a.member.raftIndex)
    .map(({ endpoint, member, isDamaged }) => toSnapshotSource(endpoint, member, isDamaged));
}

async function checkEndpoint(
  { endpoint, peerUrl }: SourceEndpoint,
  tls: ClientTls | undefined,
  user: UserLogin | undefined,
) {
  const client = maintenanceClient({ endpoints: [endpoint], ...(tls && { tls }), ...(user && { user }) });
  const versionOptions = peerUrl === undefined ? { peerUrl: "", version: "" } : { peerUrl };
  const sendRequest = withPeerTls(peerRequest, tls);
  try {
    // This request comes first, because it makes a member that is full of connections keep room for this host.
    const report = peerUrl === undefined ? undefined : await fetchIdentity(peerUrl, sendRequest);
    const health = await memberHealth({ client, ...versionOptions, sendRequest });
    const isDamaged = report?.kind === "Identity" && (report.identity.damage ?? []).length > 0;
    return { endpoint, health, isDamaged };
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

function toSnapshotSource(endpoint: string, member: RunningMember, isDamaged: boolean): SnapshotSource {
  const { memberId, clusterId, isLeader, version, etcdVersion, dbSize } = member;
  const source = { endpoint, memberId, clusterId, isLeader, serverVersion: version, etcdVersion, dbSize, isDamaged };
  return hasOwnCorruptAlarm(member) ? { ...source, logTrouble: "the member has the CORRUPT alarm" } : source;
}

/**
 * Streams a snapshot in chunks without buffering it, in the format that `etcdctl snapshot save` writes. Verifies the
 * SHA-256 while streaming, and throws a SnapshotSourceError if the snapshot is corrupt or incomplete.
 *
 * With `hasAlternative`, a member whose disk has stalled refuses at once. Otherwise the call waits for that disk.
 */
export async function* readSnapshot(
  endpoint: string,
  tls?: ClientTls,
  user?: UserLogin,
  { hasAlternative = false, dbSize = 0, onSize, onVerified }: SnapshotRead = {},
): AsyncGenerator<Uint8Array> {
  const client = maintenanceClient({ endpoints: [endpoint], ...(tls && { tls }), ...(user && { user }) });
  let stream: ReturnType<typeof client.maintenance.snapshot> | undefined;
  const check = new TrailerCheck();
  const idleTimer = new IdleTimer(() => stream?.cancel());
  try {
    if (user) await client.connect();
    stream = client.maintenance.snapshot({}, { metadata: hasAlternative ? FOLLOWS_REDIRECTS : {} });
    idleTimer.start(firstChunkTimeoutMs(dbSize));
    for await (const { blob, remainingBytes } of stream) {
      // The timeout covers only the wait for the member, and not the time that the consumer spends on a chunk.
      idleTimer.stop();
      if (check.bytes === 0) onSize?.(blob.length + Number(remainingBytes) + TRAILER_BYTES);
      check.update(blob);
      yield blob;
      idleTimer.start(NEXT_CHUNK_TIMEOUT_MS);
    }
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    const reason = idleTimer.timeoutMessage ?? error.message;
    const advice = isLoginRefusal(error.message) ? "" : "; take the backup again";
    throw new SnapshotSourceError(
      `the snapshot of ${endpoint} was interrupted after ${String(check.bytes)} bytes: ${reason}${advice}`,
      { cause: error },
    );
  } finally {
    idleTimer.stop();
    client.close();
  }
  const problem = check.validate();
  if (problem === undefined) return onVerified?.(check.fileDigest());
  throw new SnapshotSourceError(`the snapshot of ${endpoint} arrived corrupt: ${problem}; take the backup again`);
}

interface SnapshotRead {
  readonly hasAlternative?: boolean;
  readonly dbSize?: number;
  /** Receives the snapshot's size when the first chunk arrives. */
  readonly onSize?: (sizeBytes: number) => void;
  /** Receives the SHA-256 of all chunks after the last one, so that the caller need not hash them again. */
  readonly onVerified?: (sha256: string) => void;
}

/** Returns how long a member may take to prepare the snapshot of a database. */
export function firstChunkTimeoutMs(dbSize: number): number {
  return Math.max(FIRST_CHUNK_TIMEOUT_MS, Math.ceil(dbSize / 2 ** 30) * FIRST_CHUNK_MS_PER_GIBIBYTE);
}

/** Limits how long the reader waits for data from a member. */
class IdleTimer {
  /** The description of the timeout. Set once the timer has fired. */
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

/** Hashes all but the last 32 bytes of a stream of unknown length, and compares the hash with those bytes. */
class TrailerCheck {
  bytes = 0;
  readonly #hash = createHash("sha256");
  /** The most recent bytes, up to the length of a trailer. They are not hashed yet, because they may be the trailer. */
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

  /** Returns the SHA-256 of the whole stream with its trailer, in hex. */
  fileDigest(): string {
    return this.#hash.copy().update(this.#tail).digest("hex");
  }

  /** Returns a description of the problem, or undefined if the snapshot is intact. */
  validate(): string | undefined {
    if (this.bytes === 0) return "it is empty";
    if (this.bytes % MIN_PAGE_BYTES !== TRAILER_BYTES) return `it is truncated at ${String(this.bytes)} bytes`;
    return this.#hash.copy().digest().equals(this.#tail) ? undefined : "its hash does not match its content";
  }
}
