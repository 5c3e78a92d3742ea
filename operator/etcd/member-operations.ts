import { Code, type Client } from "../../server/client/client.ts";
import { hexId, parseHexId, type HexId } from "../types/hex-id.ts";
import { failed, toEtcdResult, succeeded, type EtcdResult } from "./etcd-failure.ts";

/**
 * The timeout for listing the members. It is short, because a quorum either responds quickly or is unavailable for a
 * long time.
 */
const LIST_TIMEOUT_MS = 3000;
/**
 * The timeout of a membership change, which waits until the cluster has left joint consensus. etcd's own request
 * timeout is 5 s plus two election timeouts.
 */
const CHANGE_TIMEOUT_MS = 10_000;

/** An entry of the cluster's member list, from a linearizable read. */
export interface EtcdMember {
  readonly id: HexId;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

interface MemberMessage {
  readonly ID: bigint;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
}

/** Lists the members with a linearizable read, because a single member's local list may be stale. */
export async function listMembers(client: Client): Promise<EtcdResult<readonly EtcdMember[]>> {
  const call = client.cluster.memberList({ linearizable: true }, { timeoutMs: LIST_TIMEOUT_MS });
  const result = await toEtcdResult("listing the members", call);
  return result.ok ? succeeded(result.value.members.map(toEtcdMember)) : result;
}

/**
 * Adds a learner. It is safe to retry after a crash at any point: if a learner with this peer URL exists, that learner
 * is returned. A voter at this URL is a Conflict, and must be replaced with `replaceMember`.
 */
export async function addLearner(client: Client, peerUrl: string): Promise<EtcdResult<EtcdMember>> {
  const found = await findLearner(client, peerUrl);
  if (!found.ok || found.value) return found as EtcdResult<EtcdMember>;
  const call = client.cluster.memberAdd({ peerURLs: [peerUrl], isLearner: true }, { timeoutMs: CHANGE_TIMEOUT_MS });
  const added = await toEtcdResult(`adding a learner at ${peerUrl}`, call);
  if (added.ok) {
    const { member } = added.value;
    return member
      ? succeeded(toEtcdMember(member))
      : failed("Unexpected", `adding a learner at ${peerUrl}: the response contains no member`);
  }
  if (added.failure.kind !== "Conflict") return added;
  // A call from a previous operator process may have added the learner after the check above.
  const recheck = await findLearner(client, peerUrl);
  return recheck.ok && recheck.value ? succeeded(recheck.value) : added;
}

/**
 * Returns the learner with this peer URL, or undefined if no member has the URL. Fails with a Conflict if only a voter
 * has it.
 */
async function findLearner(client: Client, peerUrl: string): Promise<EtcdResult<EtcdMember | undefined>> {
  const listed = await listMembers(client);
  if (!listed.ok) return listed;
  const matches = listed.value.filter(({ peerUrls }) => peerUrls.includes(peerUrl));
  const learner = matches.find(({ isLearner }) => isLearner);
  const [voter] = matches;
  if (learner || !voter) return succeeded(learner);
  return failed("Conflict", `adding a learner at ${peerUrl}: voter ${voter.id} already has this URL`);
}

/** The outcome of a promotion. */
export type Promotion = "Promoted" | "NotInSync";

/**
 * Promotes a learner to a voter if the leader finds that it has caught up. A member that is already a voter counts as
 * promoted.
 */
export async function promoteLearner(client: Client, memberId: HexId): Promise<EtcdResult<Promotion>> {
  const description = `promoting member ${memberId}`;
  const ID = parseHexId(memberId);
  if (ID === undefined) return invalidIdFailure(description);
  const call = client.cluster.memberPromote({ ID }, { timeoutMs: CHANGE_TIMEOUT_MS });
  const result = await toEtcdResult(description, call);
  if (result.ok) return succeeded("Promoted");
  const { message } = result.failure;
  // The order matters, because the "not in sync" error also contains the text of the second check.
  if (message.includes("which is in sync with leader")) return succeeded("NotInSync");
  if (message.includes("can only promote a learner member")) return succeeded("Promoted");
  return result;
}

/** Removes a member. A member that is already removed counts as a success. */
export async function removeMember(client: Client, memberId: HexId): Promise<EtcdResult<void>> {
  const description = `removing member ${memberId}`;
  const ID = parseHexId(memberId);
  if (ID === undefined) return invalidIdFailure(description);
  const result = await toEtcdResult(description, client.cluster.memberRemove({ ID }, { timeoutMs: CHANGE_TIMEOUT_MS }));
  return result.ok || result.failure.kind === "NotFound" ? succeeded(undefined) : result;
}

/** Sets a member's peer URL. A member that is already removed counts as a success. */
export async function updatePeerUrl(client: Client, memberId: HexId, peerUrl: string): Promise<EtcdResult<void>> {
  const description = `changing the peer URL of member ${memberId}`;
  const ID = parseHexId(memberId);
  if (ID === undefined) return invalidIdFailure(description);
  const call = client.cluster.memberUpdate({ ID, peerURLs: [peerUrl] }, { timeoutMs: CHANGE_TIMEOUT_MS });
  const result = await toEtcdResult(description, call);
  return result.ok || result.failure.kind === "NotFound" ? succeeded(undefined) : result;
}

/**
 * Transfers leadership to a voter. `leader` must connect only to the current leader, because no other member can
 * transfer leadership.
 */
export async function moveLeader(leader: Client, targetMemberId: HexId): Promise<EtcdResult<void>> {
  const description = `transferring leadership to member ${targetMemberId}`;
  const targetID = parseHexId(targetMemberId);
  if (targetID === undefined) return invalidIdFailure(description);
  const result = await toEtcdResult(
    description,
    leader.maintenance.moveLeader({ targetID }, { timeoutMs: CHANGE_TIMEOUT_MS }),
  );
  return result.ok ? succeeded(undefined) : result;
}

/** The progress of a replacement: either the successor is a learner, or it is a voter and the old member is removed. */
export interface Replacement {
  readonly phase: "Learner" | "Replaced";
  readonly successor: HexId;
}

/**
 * Replaces a voter with a new member at the same URL. The first call adds a learner. Once the learner has caught up,
 * another call swaps the two in one joint consensus change. Call it repeatedly until the phase is Replaced. `leader`
 * must connect to the current leader.
 */
export async function replaceMember(
  leader: Client,
  oldMemberId: HexId,
  peerUrl: string,
): Promise<EtcdResult<Replacement>> {
  const description = `replacing member ${oldMemberId}`;
  const memberId = parseHexId(oldMemberId);
  if (memberId === undefined) return invalidIdFailure(description);
  const call = leader.membership.replace({ memberId, peerUrls: [peerUrl] }, { timeoutMs: CHANGE_TIMEOUT_MS });
  const result = await toEtcdResult(description, call);
  if (result.ok) {
    const { successor } = result.value;
    if (!successor) return failed("Unexpected", `${description}: the response contains no replacement member`);
    return succeeded({ phase: successor.isLearner ? "Learner" : "Replaced", successor: hexId(successor.ID) });
  }
  if (result.failure.kind !== "NotFound") return result;
  // The response to an earlier swap may have been lost. In that case the old member is removed, and another voter has
  // its URL.
  const listed = await listMembers(leader);
  const voter = listed.ok
    ? listed.value.find(({ peerUrls, isLearner }) => !isLearner && peerUrls.includes(peerUrl))
    : undefined;
  return voter && voter.id !== oldMemberId ? succeeded({ phase: "Replaced", successor: voter.id }) : result;
}

/** Adds a member to the standby, unless it has one with this peer URL. */
export function addStandbyMember(client: Client, peerUrl: string): Promise<EtcdResult<unknown>> {
  const call = client.membership.addStandby({ peerUrls: [peerUrl] }, { timeoutMs: CHANGE_TIMEOUT_MS });
  return toEtcdResult(`adding a member of the standby at ${peerUrl}`, call, STANDBY_FAILURES);
}

/** Swaps the voters and the standby, unless the switchover with this number has already begun. */
export function switchOver(client: Client, number: number): Promise<EtcdResult<unknown>> {
  const call = client.membership.switchover({ number }, { timeoutMs: CHANGE_TIMEOUT_MS });
  return toEtcdResult("switching over", call, STANDBY_FAILURES);
}

const STANDBY_FAILURES = { [Code.FAILED_PRECONDITION]: "Refused" } as const;

function invalidIdFailure(description: string): EtcdResult<never> {
  return failed("Unexpected", `${description}: not a hexadecimal member ID`);
}

function toEtcdMember({ ID, name, peerURLs, clientURLs, isLearner }: MemberMessage): EtcdMember {
  return { id: hexId(ID), name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner };
}
