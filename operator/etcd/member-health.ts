import type { Client } from "../../server/client/client.ts";
import { hexId } from "../types/hex-id.ts";
import type { RunningMember } from "../types/cluster/running-member.ts";
import { toEtcdResult } from "./etcd-failure.ts";
import { peerRequest, type PeerRequest } from "./peer-request.ts";

/** Status comes from memory: who does not answer soon is in trouble. */
const STATUS_TIMEOUT_MS = 2000;
/** A linearizable read survives one election at the default timeout. */
const READ_TIMEOUT_MS = 3000;
const VERSION_TIMEOUT_MS = 2000;
/** The key that etcd's own health check reads; it need not be there. */
const HEALTH_KEY = new TextEncoder().encode("health");

/** What looking at one member gave. */
export type MemberHealth = RunningMember | LoginRequired | { readonly kind: "Unreachable"; readonly message: string };

/** Authentication is on, and a member says nothing of itself to somebody who has not logged in. */
export interface LoginRequired {
  readonly kind: "LoginRequired";
  /** Whether a quorum has agreed on a read before it was refused: that much shows from outside. */
  readonly healthy: boolean;
}

export interface MemberAddress {
  /** A client of this member alone. */
  readonly client: Client;
  /** `http://10.0.0.7:2380`: there a member of Kvorum says which release it is. */
  readonly peerUrl: string;
  /** Its release, if it is known already. */
  readonly version?: string | undefined;
  readonly sendRequest?: PeerRequest;
}

/** Looks at one member: what it says of itself, and whether it serves. */
export async function memberHealth(address: MemberAddress): Promise<MemberHealth> {
  const { client, peerUrl, sendRequest = peerRequest } = address;
  const [status, version] = await Promise.all([
    toEtcdResult("requesting its status", client.maintenance.status({}, { timeoutMs: STATUS_TIMEOUT_MS })),
    address.version ?? fetchKvorumVersion(peerUrl, sendRequest),
  ]);
  if (!status.ok) {
    const { kind, message } = status.failure;
    if (kind !== "NotPermitted") return { kind: "Unreachable", message };
    return { kind: "LoginRequired", healthy: (await checkLinearizableRead(client)) === undefined };
  }
  const { header, leader, isLearner, errors, ...rest } = status.value;
  const memberId = header?.memberId ?? 0n;
  const readError = isLearner ? undefined : await checkLinearizableRead(client);
  return {
    kind: "Running",
    memberId: hexId(memberId),
    clusterId: hexId(header?.clusterId ?? 0n),
    isLearner,
    isLeader: leader !== 0n && leader === memberId,
    healthy: readError === undefined && leader !== 0n,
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

/** Why a read through the leader fails; undefined if it does not. One that is not permitted was agreed on, too. */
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
    // Status has the say on whether it is there.
    return "";
  }
}
