import { must } from "../base/assert.ts";
import { NO_NODE, type ClusterId, type NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { LogClient } from "../ports/log.ts";
import { pause } from "../ports/pause.ts";
import type { PeerHandlers } from "../ports/peer-handlers.ts";
import { MessageType, type Entry, type Message } from "../proto/raft-message.ts";
import type { RawNode, StepResult } from "../raft/raw-node.ts";
import type { CatchUpWindow } from "./catch-up-window.ts";
import type { ElectionHold } from "./safeguards/election-hold.ts";
import type { PauseDetector } from "./pause-detector.ts";
import { ForwardedProposals } from "./forwarded-proposals.ts";
import type { KnownMembers } from "./known-members.ts";
import type { IncompatiblePeers } from "./safeguards/incompatible-peers.ts";
import type { RemovalReports } from "./safeguards/removal-reports.ts";
import type { OlderCopyGuard } from "./safeguards/older-copy-guard.ts";

/** How often, and how many times, it is looked whether this member has the vote that an order to lead needs. */
const VOTER_POLL_MS = 10;
const MAX_VOTER_POLLS = 50;
/** How often, and how many times, it is looked whether there is a leader for whom a received database can be taken. */
const LEADER_POLL_MS = 100;
const MAX_LEADER_POLLS = 50;

export interface PeerMessagesOptions {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly clock: Clock;
  readonly raft: RawNode;
  readonly members: KnownMembers;
  readonly pauseDetector: Pick<PauseDetector, "check" | "pauseMs">;
  readonly electionTimeoutMs: number;
  readonly client: LogClient;
  readonly removalReports: RemovalReports;
  readonly electionHold: ElectionHold;
  readonly olderCopyGuard: OlderCopyGuard;
  readonly catchUp: CatchUpWindow;
  readonly incompatiblePeers: IncompatiblePeers;
  /** Whether what is proposed now goes into the leader's log, or at once on its way there. */
  readonly canPropose: (entries: readonly Entry[]) => boolean;
  readonly onPeerConnected: (id: NodeId) => void;
  /** Raft was told something. */
  readonly onStepped: () => void;
  /** A message breaks raft: the process has to end. */
  readonly onFailure: (error: unknown) => void;
}

/** What this member does with that which its peers send: raft gets the messages, the state's side the questions. */
export function peerHandlers(options: PeerMessagesOptions): PeerHandlers {
  const {
    selfId,
    clusterId,
    clock,
    raft,
    members,
    pauseDetector,
    client,
    removalReports,
    olderCopyGuard,
    canPropose,
    onStepped,
  } = options;
  const proposals = new ForwardedProposals({
    clock,
    canPropose,
    step: (message) => step(options, message),
    leaderTerm: () => {
      const { role, term } = raft.basicStatus();
      return role === "leader" ? term : undefined;
    },
    mayBeReplaced: () => pauseDetector.pauseMs >= options.electionTimeoutMs,
    maxWaitMs: 1.5 * options.electionTimeoutMs,
  });
  return {
    ...client.requestHandlers,
    selfId,
    clusterId,
    comparison: olderCopyGuard,
    checkForPause: () => {
      pauseDetector.check();
    },
    onMessage(message) {
      // A removed member may still send; it must not disturb those who stay.
      if (
        members.isRemoved(message.from) ||
        options.electionHold.shouldDrop(message.type) ||
        olderCopyGuard.shouldDrop(message)
      )
        return;
      if (message.type === MessageType.Prop) {
        handleProposal(options, proposals, message);
      } else if (message.type === MessageType.TimeoutNow) handleTimeoutNow(options, message, MAX_VOTER_POLLS);
      else if (message.type === MessageType.App) options.catchUp.offer(message, (append) => void step(options, append));
      else if (message.type !== MessageType.TransferLeader || !isTransferringLeadership(raft)) step(options, message);
    },
    onSnapshot: (message, body, onProgress) => receiveSnapshot(options, message, body, onProgress),
    isSnapshotStillUseful: (incoming, offered) => isStillUseful(raft, incoming, offered),
    onUnreachable(id) {
      raft.reportUnreachable(id);
      onStepped();
    },
    onSnapshotSent(id, isDelivered) {
      if (!isDelivered) raft.reportUnreachable(id);
      raft.reportSnapshot(id, isDelivered);
      onStepped();
    },
    onRemoved: (reporter) => {
      removalReports.report(reporter);
    },
    onDataMismatch: (peer, mismatch) => {
      options.incompatiblePeers.report(peer, mismatch);
    },
    onRejoined: (id) => {
      raft.resetMemberProgress(id);
      removalReports.onRejoined(id);
    },
    onPeerConnected: options.onPeerConnected,
    onPeerDisconnected: (id) => {
      proposals.onPeerDisconnected(id);
    },
    hasLeader: () => raft.basicStatus().leader !== NO_NODE,
    isKnown: (id) => members.isKnown(id),
    isRemoved: (id) => members.isRemoved(id),
  };
}

/**
 * A proposal may have been sent while this member stood still. Whoever asked for it may have given it up meanwhile, and the
 * others may have a new leader, to which it must not be passed on. After less than an election timeout neither is so; after two
 * of them there is a new leader for sure, unless everybody stood still and nobody waits any more.
 */
function handleProposal(options: PeerMessagesOptions, proposals: ForwardedProposals, message: Message): void {
  const { pauseDetector, raft, electionTimeoutMs } = options;
  const { pauseMs } = pauseDetector;
  if (pauseMs < electionTimeoutMs) proposals.submit(message);
  else if (pauseMs < 2 * electionTimeoutMs && raft.basicStatus().role === "leader") proposals.submitAfterPause(message);
}

/** Raft would begin anew with whoever asks last; two that were told to stand would split the votes. */
function isTransferringLeadership(raft: RawNode): boolean {
  return raft.basicStatus().leadTransferee !== NO_NODE;
}

/** An order to lead may come before the commit that gives this member its vote: they travel on different streams. */
function handleTimeoutNow(options: PeerMessagesOptions, message: Message, pollsLeft: number): void {
  const { raft, selfId, clock } = options;
  if (pollsLeft > 0 && !raft.status().configuration.incoming.has(selfId)) {
    clock.after(VOTER_POLL_MS, () => {
      handleTimeoutNow(options, message, pollsLeft - 1);
    });
    return;
  }
  step(options, message);
}

/** A message that breaks raft ends the process: the request that it came with is not all that is lost. */
function step({ raft, onStepped, onFailure }: PeerMessagesOptions, message: Message): StepResult | undefined {
  try {
    return raft.step(message);
  } catch (error) {
    onFailure(error);
    return undefined;
  } finally {
    onStepped();
  }
}

/**
 * Elections are no reason to begin again with a large database: one that is under way is enough as long as the leader who
 * offers a newer one has the entries that follow it. Leaders that are etcd do not say so.
 */
function isStillUseful(raft: RawNode, incoming: Message, offered: Message): boolean {
  // Nobody sends two at a time: the first has ended, even if nothing told so.
  if (incoming.from === offered.from || !raft.canAcceptSnapshot(incoming)) return false;
  const isFromEarlierLeader = offered.term < raft.basicStatus().term;
  const logBeginsAfter = offered.index;
  return isFromEarlierLeader || (logBeginsAfter > 0 && must(incoming.snapshot).metadata.index >= logBeginsAfter);
}

/** Brings the database of a snapshot to the disk and then the message to raft, which decides whether it wants it. */
async function receiveSnapshot(
  options: PeerMessagesOptions,
  message: Message,
  body: AsyncIterable<Uint8Array>,
  onProgress?: () => void,
): Promise<void> {
  const { client, raft } = options;
  const metadata = message.snapshot?.metadata;
  if (!metadata) throw new Error("the snapshot message has no metadata");
  const store = await client.receiveSnapshot(metadata, body, onProgress);
  await waitForLeader(options, message);
  const previousCommit = raft.basicStatus().commit;
  step(options, message);
  // Raft ignores a database that is no newer than its log, or that comes from a leader of the past.
  const isAccepted = previousCommit < metadata.index && raft.basicStatus().commit === metadata.index;
  if (!isAccepted) return client.dropSnapshot(store);
  client.keepSnapshot(metadata.index, store);
}

/** A database that arrives during an election is taken once the new leader is known to have what is in it. */
async function waitForLeader({ raft, clock }: PeerMessagesOptions, { term }: Message): Promise<void> {
  for (let polls = 0; polls < MAX_LEADER_POLLS; polls++) {
    const status = raft.basicStatus();
    if (status.leader !== NO_NODE || status.term <= term) return;
    await pause(clock, LEADER_POLL_MS);
  }
}
