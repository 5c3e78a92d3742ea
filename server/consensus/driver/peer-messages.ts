import { must } from "../../lib/base/assert.ts";
import { NO_NODE, type ClusterId, type NodeId } from "../../lib/base/ids.ts";
import { parseTermHistory } from "../../lib/base/term-history.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { LogClient } from "../../lib/ports/log.ts";
import { pause } from "../../lib/ports/pause.ts";
import type { PeerHandlers } from "../../lib/ports/peer-handlers.ts";
import { MessageType, type Entry, type Message } from "../../lib/proto/raft-message.ts";
import type { RawNode, StepResult } from "../raft/raw-node.ts";
import type { AppendWindow } from "./append-window.ts";
import type { ElectionHold } from "./safeguards/election-hold.ts";
import type { EtcdPeers } from "./safeguards/etcd-peers.ts";
import type { Leadership } from "./leadership.ts";
import type { FastElection } from "./fast-election.ts";
import { ForwardedProposals } from "./forwarded-proposals.ts";
import type { ImpairmentDetector } from "./impairment-detector.ts";
import type { KnownMembers } from "./known-members.ts";
import type { IncompatiblePeers } from "./safeguards/incompatible-peers.ts";
import type { RemovalReports } from "./safeguards/removal-reports.ts";
import type { OlderCopyGuard } from "./safeguards/older-copy-guard.ts";
import type { SnapshotRepair } from "./snapshot-repair.ts";
import type { StandbyGuard } from "./safeguards/standby-guard.ts";

/**
 * The interval and the maximum number of polls while waiting for this member to become a voter. Only a voter acts on
 * MsgTimeoutNow.
 */
const VOTER_POLL_MS = 10;
const MAX_VOTER_POLLS = 50;
/**
 * The interval and the maximum number of polls while waiting for a leader. Raft needs a leader before it can accept a
 * received snapshot.
 */
const LEADER_POLL_MS = 100;
const MAX_LEADER_POLLS = 50;

export interface PeerMessagesOptions {
  readonly selfId: NodeId;
  readonly clusterId: ClusterId;
  readonly clock: Clock;
  readonly raft: RawNode;
  readonly members: KnownMembers;
  readonly leadership: Leadership;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly client: LogClient;
  readonly removalReports: RemovalReports;
  readonly electionHold: ElectionHold;
  readonly olderCopyGuard: OlderCopyGuard;
  readonly standbyGuard: StandbyGuard;
  readonly etcdPeers: EtcdPeers;
  readonly appends: AppendWindow;
  readonly repair: SnapshotRepair;
  readonly fastElection: FastElection;
  readonly impairment: ImpairmentDetector;
  readonly incompatiblePeers: IncompatiblePeers;
  /** Checks whether a proposal would enter the leader's log now, or be sent to the leader immediately. */
  readonly canPropose: (entries: readonly Entry[]) => boolean;
  readonly onPeerConnected: (id: NodeId) => void;
  /** Called after Raft has received input. */
  readonly onStepped: () => void;
  /** Called when Raft throws on a message. The process must exit. */
  readonly onFailure: (error: unknown) => void;
}

/** Creates the handlers for peer traffic. Raft messages go to Raft, and other requests go to the state machine. */
export function peerHandlers(options: PeerMessagesOptions): PeerHandlers {
  const { selfId, clusterId, raft, members, leadership, client, removalReports, olderCopyGuard } = options;
  const { clock, canPropose, onStepped, standbyGuard, etcdPeers } = options;
  const proposals = new ForwardedProposals({
    clock,
    canPropose,
    step: (message) => step(options, message),
    leaderTerm: () => {
      const { role, term } = raft.basicStatus();
      return role === "leader" ? term : undefined;
    },
    mayHaveStaleLeader: () => leadership.confirmation.isOverdue,
    maxWaitMs: 1.5 * options.electionTimeoutMs,
  });
  const deliver = (message: Message): void => handleMessage(options, proposals, message);
  return {
    ...client.requestHandlers,
    selfId,
    clusterId,
    comparison: olderCopyGuard,
    history: () => standbyGuard.history(),
    isStandby: () => client.isStandby(),
    onPeerProcess(id) {
      standbyGuard.onPeerProcess(id);
      etcdPeers.onPeerProcess(id);
    },
    checkForPause: () => {
      leadership.pauses.check();
    },
    onMessage(message) {
      // A removed member may still send messages, which must not disrupt the remaining members.
      if (members.isRemoved(message.from)) return;
      if (!etcdPeers.shouldDrop(message.from)) standbyGuard.offer(message, deliver);
    },
    onSnapshot: (message, body, onProgress) =>
      options.repair.watchTransfer(receiveSnapshot(options, message, body, onProgress)),
    isSnapshotStillUseful: (incoming, offered) => isSnapshotStillUseful(raft, incoming, offered),
    onUnreachable(id) {
      raft.reportUnreachable(id);
      onStepped();
    },
    onSnapshotSent(id, isDelivered) {
      if (!isDelivered) raft.reportUnreachable(id);
      raft.reportSnapshot(id, isDelivered);
      onStepped();
    },
    onRemoved: (reporter) => standbyGuard.offerRemoval(reporter, () => removalReports.report(reporter)),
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
    onPeerGone: (id) => {
      options.impairment.onPeerGone(id);
      options.fastElection.onPeerGone(id);
    },
    hasLeader: () => raft.basicStatus().leader !== NO_NODE,
    isKnown: (id) => members.isKnown(id),
    isRemoved: (id) => members.isRemoved(id),
  };
}

function handleMessage(options: PeerMessagesOptions, proposals: ForwardedProposals, message: Message): void {
  const { raft, olderCopyGuard } = options;
  options.impairment.contact.onMessage(message);
  if (options.electionHold.shouldDrop(message.type) || olderCopyGuard.shouldDrop(message)) return;
  if (options.repair.tryHandleRequest(message)) return;
  if (message.type === MessageType.Prop) handleProposal(options, proposals, message);
  else if (message.type === MessageType.TimeoutNow) handleTimeoutNow(options, message, MAX_VOTER_POLLS);
  else if (message.type === MessageType.App) options.appends.offer(message, (append) => void step(options, append));
  else if (message.type !== MessageType.TransferLeader || !isTransferringLeadership(raft)) step(options, message);
}

/**
 * Submits a forwarded proposal, which may have been sent while this process was paused. The client may have abandoned
 * the proposal in the meantime. There may also be a new leader, and the proposal must not be forwarded to that leader.
 *
 * After a pause of less than one election timeout, neither is the case, so the proposal is submitted. After a longer
 * pause, a leader queues the proposal until a quorum confirms its leadership, and any other member drops it. After a
 * request timeout, the proposal is always dropped, because no client is still waiting.
 */
function handleProposal(options: PeerMessagesOptions, proposals: ForwardedProposals, message: Message): void {
  const { leadership, raft, requestTimeoutMs } = options;
  const { pauseMs } = leadership.confirmation;
  if (pauseMs === 0) proposals.submit(message);
  else if (pauseMs < requestTimeoutMs && raft.basicStatus().role === "leader") proposals.submitAfterPause(message);
}

/**
 * Checks whether a leadership transfer is in progress. Another transfer request would make Raft restart the transfer,
 * and the two candidates would split the vote.
 */
function isTransferringLeadership(raft: RawNode): boolean {
  return raft.basicStatus().leadTransferee !== NO_NODE;
}

/**
 * Passes MsgTimeoutNow to Raft once this member is a voter, or after the last poll. The message can overtake the commit
 * that makes this member a voter, because the two use different streams.
 */
function handleTimeoutNow(options: PeerMessagesOptions, message: Message, pollsLeft: number): void {
  const { raft, selfId, clock, impairment } = options;
  if (impairment.declinesLeadership) return;
  if (pollsLeft > 0 && !raft.status().configuration.incoming.has(selfId)) {
    clock.after(VOTER_POLL_MS, () => {
      handleTimeoutNow(options, message, pollsLeft - 1);
    });
    return;
  }
  step(options, message);
}

/**
 * Passes a message to Raft. If Raft throws, the process must exit, because the failure affects more than the request
 * that carried the message.
 */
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
 * Checks whether the transfer of the `incoming` snapshot should continue although another member has started to send
 * one (`offered`). This keeps an election from restarting a large transfer.
 *
 * The transfer continues if the second sender is a former leader, or has the entries that follow the incoming snapshot.
 * An etcd leader does not report where its log begins, so it is not assumed to have those entries.
 */
function isSnapshotStillUseful(raft: RawNode, incoming: Message, offered: Message): boolean {
  // A member never sends two snapshots at once. If both have the same sender, the first transfer has stopped, even if
  // this member has not detected that yet.
  if (incoming.from === offered.from || !raft.canAcceptSnapshot(incoming)) return false;
  const isFromEarlierLeader = offered.term < raft.basicStatus().term;
  const logBeginsAfter = offered.index;
  return isFromEarlierLeader || (logBeginsAfter > 0 && must(incoming.snapshot).metadata.index >= logBeginsAfter);
}

/** Saves a snapshot to disk and then passes its message to Raft, which decides whether to accept it. */
async function receiveSnapshot(
  options: PeerMessagesOptions,
  message: Message,
  body: AsyncIterable<Uint8Array>,
  onProgress?: () => void,
): Promise<void> {
  const { raft, standbyGuard, repair } = options;
  const { snapshots } = options.client;
  const { snapshot } = message;
  if (!snapshot) throw new Error("the snapshot message has no metadata");
  const { metadata } = snapshot;
  const terms = message.context && parseTermHistory(decodeUtf8(message.context));
  if (standbyGuard.refusesSnapshot(terms)) throw new Error("this member holds entries that the snapshot lacks");
  const store = await snapshots.receiveSnapshot({ ...metadata, terms }, body, onProgress);
  await waitForLeader(options, message);
  const previousCommit = raft.basicStatus().commit;
  // Another leader may have extended the log during the transfer.
  if (standbyGuard.refusesSnapshot(terms)) return snapshots.dropSnapshot(store);
  step(options, message);
  // Raft ignores a snapshot that is no newer than its log, or that comes from a former leader.
  const isAccepted = previousCommit < metadata.index && raft.basicStatus().commit === metadata.index;
  const isRepair = repair.accepts(snapshot);
  if (!isAccepted && !isRepair) return snapshots.dropSnapshot(store);
  snapshots.keepSnapshot(metadata.index, store);
  if (isRepair) repair.install(snapshot);
}

/**
 * Waits for an election in a later term to finish. Raft accepts the snapshot only once the new leader is known to have
 * the same entries.
 */
async function waitForLeader({ raft, clock }: PeerMessagesOptions, { term }: Message): Promise<void> {
  for (let polls = 0; polls < MAX_LEADER_POLLS; polls++) {
    const status = raft.basicStatus();
    if (status.leader !== NO_NODE || status.term <= term) return;
    await pause(clock, LEADER_POLL_MS);
  }
}
