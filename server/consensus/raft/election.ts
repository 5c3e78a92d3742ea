import { equalBytes } from "../../lib/base/bytes.ts";
import { NO_NODE } from "../../lib/base/ids.ts";
import { EntryType, MessageType } from "../../lib/proto/raft-message.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { send } from "./outbox.ts";
import type { RaftState } from "./raft-state.ts";
import { becomeCandidate, becomePreCandidate } from "./roles.ts";

/**
 * The kind of a campaign. A transfer skips the pre-vote, and voters consider it even while the old leader's lease is
 * valid.
 */
export type Campaign = "pre-election" | "election" | "transfer";

/** Marks the vote requests of a leadership transfer. It is sent on the wire, so it must match etcd's value. */
const TRANSFER_CONTEXT = new TextEncoder().encode("CampaignTransfer");
/** Marks the vote requests of a member that has called `forgetGoneLeader`. etcd ignores this context. */
const LEADER_GONE_CONTEXT = new TextEncoder().encode("CampaignLeaderGone");

/**
 * Forgets a leader whose process seems to be gone, so that a majority that has seen the same can elect another at once.
 *
 * That leader may be alive behind a firewall, and go on renewing leases. Until its own lease would have expired, this
 * member therefore votes only for members that have forgotten it in the same way, because those allow for that.
 */
export function forgetGoneLeader(raft: RaftState): void {
  if (raft.role !== "follower" || raft.leader === NO_NODE || raft.config.readOnly === "lease-based") return;
  raft.goneLeader = raft.leader;
  raft.leader = NO_NODE;
}

/** Starts a campaign, unless this member is the leader, is not promotable or has an unapplied membership change. */
export function campaign(raft: RaftState, kind: Campaign): void {
  if (raft.role === "leader" || !isPromotable(raft) || hasUnappliedConfChange(raft)) return;
  requestVotes(raft, kind);
}

/** Becomes a candidate or pre-candidate and requests the votes of all voters, including its own. */
export function requestVotes(raft: RaftState, kind: Campaign): void {
  const isPreVote = kind === "pre-election";
  const context = voteContext(raft, kind);
  if (isPreVote) becomePreCandidate(raft);
  else becomeCandidate(raft);
  // A pre-vote is for the next term.
  const term = isPreVote ? raft.term + 1 : raft.term;
  const type = isPreVote ? MessageType.PreVote : MessageType.Vote;
  const { index, term: logTerm } = raft.log.lastEntryId;
  for (const to of raft.tracker.voters) {
    if (to === raft.id) send(raft, { type: voteResponseType(type), to, term });
    else send(raft, { type, to, term, index, logTerm, context });
  }
}

function voteContext(raft: RaftState, kind: Campaign): Uint8Array | undefined {
  if (kind === "transfer") return TRANSFER_CONTEXT;
  return raft.goneLeader === NO_NODE ? undefined : LEADER_GONE_CONTEXT;
}

/** Checks whether this member can become leader: it must be a voter and have no snapshot waiting to be written. */
export function isPromotable(raft: RaftState): boolean {
  return raft.tracker.get(raft.id)?.isLearner === false && !raft.log.hasUnstableSnapshot;
}

/** Checks whether to ignore a vote request because the leader was recently active (Raft thesis 6.4.1, 4.2.3). */
export function isInLease(raft: RaftState, request: Message): boolean {
  if (hasContext(request, TRANSFER_CONTEXT) || !raft.config.checkQuorum) return false;
  if (raft.goneLeader !== NO_NODE) return !hasContext(request, LEADER_GONE_CONTEXT);
  return raft.leader !== NO_NODE && raft.electionElapsed < raft.config.electionTicks;
}

function hasContext({ context }: Message, expected: Uint8Array): boolean {
  return context !== undefined && equalBytes(context, expected);
}

/**
 * Expires the leader's lease. Called when the leader itself requests votes, which shows that it has stepped down. Only
 * the random part of the election timeout remains, to avoid split votes. etcd's raft waits for the whole timeout.
 */
export function endLease(raft: RaftState): void {
  raft.goneLeader = NO_NODE;
  raft.electionElapsed = Math.max(raft.electionElapsed, raft.config.electionTicks);
}

/**
 * Responds to a vote request. Learners vote too, because a member may not yet have learned of its promotion, and its
 * vote may be needed to elect the leader that will inform it.
 */
export function handleVoteRequest(raft: RaftState, request: Message): void {
  const { type, from, term } = request;
  const isVoteAvailable = raft.vote === from || (raft.vote === NO_NODE && raft.leader === NO_NODE);
  const canVote = isVoteAvailable || (type === MessageType.PreVote && term > raft.term);
  if (canVote && raft.log.isUpToDate({ index: request.index, term: request.logTerm })) {
    // Respond with the request's term. For a pre-vote it differs from ours, and a response with our term would be
    // ignored as stale.
    send(raft, { type: voteResponseType(type), to: from, term });
    if (type === MessageType.PreVote) return;
    raft.electionElapsed = 0;
    raft.vote = from;
  } else {
    // A demoted member cannot campaign, but a candidate that is still in the joint configuration needs its vote. If
    // its log is longer, only the commit of the configuration's end lets that candidate win.
    const { committed } = raft.log;
    const commit = raft.isLearner && { commit: committed, logTerm: raft.log.term(committed) ?? 0 };
    send(raft, { type: voteResponseType(type), to: from, reject: true, ...commit });
  }
}

function voteResponseType(type: MessageType): MessageType {
  return type === MessageType.PreVote ? MessageType.PreVoteResp : MessageType.VoteResp;
}

/**
 * Checks whether a membership change is committed but not yet applied. A campaign would then count votes in an outdated
 * configuration. Also returns true if the unapplied entries cannot be read.
 */
function hasUnappliedConfChange(raft: RaftState): boolean {
  const { applied, committed } = raft.log;
  for (let index = applied + 1; index <= committed;) {
    const page = raft.log.slice(index, committed + 1, raft.config.maxCommittedSizePerReady);
    if (page === undefined || page.length === 0) return true;
    if (page.some((entry) => entry.type !== EntryType.Normal)) return true;
    index += page.length;
  }
  return false;
}
