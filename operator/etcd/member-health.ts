import type { Client } from "../../server/client/client.ts";
import { hexId } from "../types/hex-id.ts";
import type { RunningMember } from "../types/cluster/running-member.ts";
import { toEtcdResult, type EtcdResult } from "./etcd-failure.ts";
import { peerRequest, type PeerRequest } from "./peer-request.ts";

/** A member serves Status from memory, so a slow response means that the member is unhealthy. */
const STATUS_TIMEOUT_MS = 2000;
/** Long enough for a linearizable read to outlast one election at the default election timeout. */
const READ_TIMEOUT_MS = 3000;
const VERSION_TIMEOUT_MS = 2000;
/** The key that etcd's own health check reads. It does not need to exist. */
const HEALTH_KEY = new TextEncoder().encode("health");

/** The result of a member's health check. */
export type MemberHealth = RunningMember | LoginRequired | { readonly kind: "Unreachable"; readonly message: string };

/** The result if authentication is enabled, and the member does not report its status to an unauthenticated client. */
export interface LoginRequired {
  readonly kind: "LoginRequired";
  /**
   * Whether a quorum confirmed a read before the member denied it. This is the only sign of health that an
   * unauthenticated client can observe.
   */
  readonly healthy: boolean;
}

export interface MemberAddress {
  /** A client that connects only to this member. */
  readonly client: Client;
  /** The peer URL, such as `http://10.0.0.7:2380`, at which a Kvorum member reports its version. */
  readonly peerUrl: string;
  /** The member's Kvorum version, if it is already known. */
  readonly version?: string | undefined;
  readonly sendRequest?: PeerRequest;
  /** Whether the member has reported that it is impaired. A read would then only wait for its timeout. */
  readonly isImpaired?: boolean;
}

/** Checks one member: requests its status, and tests whether it serves reads. */
export async function memberHealth(address: MemberAddress): Promise<MemberHealth> {
  const { client, peerUrl, sendRequest = peerRequest, isImpaired = false } = address;
  const requestStatus = (): Promise<EtcdResult<Awaited<ReturnType<Client["maintenance"]["status"]>>>> =>
    toEtcdResult("requesting its status", client.maintenance.status({}, { timeoutMs: STATUS_TIMEOUT_MS }));
  const [status, version] = await Promise.all([
    requestStatus(),
    address.version ?? fetchKvorumVersion(peerUrl, sendRequest),
  ]);
  if (!status.ok) {
    const { kind, message } = status.failure;
    if (kind !== "NotPermitted") return { kind: "Unreachable", message };
    return { kind: "LoginRequired", healthy: !isImpaired && (await checkLinearizableRead(client)) === undefined };
  }
  const isReadSkipped = status.value.isLearner || isImpaired;
  const readError = isReadSkipped ? undefined : await checkLinearizableRead(client);
  // A read that has outlasted an election leaves the first status out of date.
  const hasElected = !isReadSkipped && readError === undefined && status.value.leader === 0n;
  const current = hasElected ? await requestStatus() : status;
  const { header, leader, isLearner, errors, ...rest } = current.ok ? current.value : status.value;
  const memberId = header?.memberId ?? 0n;
  return {
    kind: "Running",
    memberId: hexId(memberId),
    clusterId: hexId(header?.clusterId ?? 0n),
    isLearner,
    isLeader: leader !== 0n && leader === memberId,
    healthy: !isImpaired && readError === undefined && leader !== 0n,
    version,
    etcdVersion: rest.version,
    ...(rest.storageVersion && { storageVersion: rest.storageVersion }),
    dbSize: Number(rest.dbSize),
    dbSizeInUse: Number(rest.dbSizeInUse),
    ...(rest.dbSizeQuota > 0n && { dbSizeQuota: Number(rest.dbSizeQuota) }),
    revision: Number(header?.revision ?? 0n),
    raftTerm: Number(rest.raftTerm),
    raftIndex: Number(rest.raftIndex),
    errors: readError === undefined ? errors : [...errors, readError],
  };
}

/**
 * Performs a linearizable read and returns the error message, or undefined on success. A permission error counts as
 * success, because a quorum has confirmed the read by then.
 */
async function checkLinearizableRead(client: Client): Promise<string | undefined> {
  const call = client.kv.range({ key: HEALTH_KEY, keysOnly: true }, { timeoutMs: READ_TIMEOUT_MS });
  const result = await toEtcdResult("a linearizable read", call);
  return result.ok || result.failure.kind === "NotPermitted" ? undefined : result.failure.message;
}

async function fetchKvorumVersion(peerUrl: string, sendRequest: PeerRequest): Promise<string> {
  try {
    const { text } = await sendRequest(`${peerUrl}/version`, { timeoutMs: VERSION_TIMEOUT_MS });
    const { kvorum } = JSON.parse(text) as { readonly kvorum?: unknown };
    return typeof kvorum === "string" ? kvorum : "";
  } catch {
    // Ignore the error, because the Status call determines whether the member is reachable.
    return "";
  }
}
