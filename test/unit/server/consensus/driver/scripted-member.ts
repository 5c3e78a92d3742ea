import { onTestFinished, expect, vi } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { historyFrom } from "#/server/lib/base/term-history.ts";
import { Consensus } from "#/server/consensus/driver/consensus.ts";
import { LeaderConfirmation } from "#/server/consensus/driver/leader-confirmation.ts";
import { Leadership } from "#/server/consensus/driver/leadership.ts";
import { LogStats } from "#/server/consensus/driver/log-stats.ts";
import { PauseDetector } from "#/server/consensus/driver/pause-detector.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { confChangeOfEntry } from "#/server/consensus/raft/conf-change.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

/** The entry at which the log begins. It has term 1. */
export const BASE = 5;
export const TICK_MS = 100;
const TERMS = historyFrom({ index: BASE, term: 1 });

/** Runs event-loop iterations on the manual time too. Like a real one, it does not make up for the periods of a pause. */
class SteppedClock extends ManualClock {
  override nextIteration(run) {
    this.after(0, run);
  }

  override every(periodMs, run) {
    const repeat = () => {
      timer = this.after(periodMs, repeat);
      run();
    };
    let timer = this.after(periodMs, repeat);
    return { cancel: () => timer.cancel() };
  }
}

export function entryAt(index, term = 2, data = Uint8Array.of(index)) {
  return { type: EntryType.Normal, index, term, data };
}

/**
 * Member 1 with a real `Consensus`. The test plays its peers. Its WAL, network and state machine record their calls, and
 * respond at once. A failure that the test has not taken from `failures` fails that test.
 */
export class ScriptedMember {
  readonly clock = new SteppedClock();
  readonly stats = new LogStats();
  readonly logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  readonly sent = [];
  readonly applied = [];
  readonly failures = [];
  readonly wal = { append: vi.fn(async () => undefined), releaseBelow: vi.fn(), close: vi.fn(), retainedBytes: 0 };
  readonly network = {
    ...spies("sendSnapshot", "withdrawProposals", "afterPause", "addPeer", "updatePeer", "removePeer", "close"),
    send: (messages) => this.sent.push(...messages),
    canSendNow: () => true,
    activeSinceMs: () => 1,
    isSeenSincePause: () => true,
    reportedIndex: () => 0,
    isEtcd: () => false,
    fetchHistory: vi.fn(async (memberId) => ({ memberId, terms: TERMS, commit: BASE, lastIndex: BASE })),
  };
  readonly client = {
    ...spies("onReadState", "onImpairment", "onTick"),
    removal: spies("onRemoved", "onRemovalDisputed", "onOriginMismatch", "onSuperseded"),
    blockedAt: () => undefined,
    snapshots: {
      ...spies("keepSnapshot", "dropSnapshot", "installSnapshot", "offerSnapshot"),
      receiveSnapshot: vi.fn(async () => "store"),
    },
    proposals: { hasQueued: false },
    divergence: { isFound: false },
    isStandby: () => false,
    mustRunKvorum: () => false,
    appliedTerms: () => TERMS,
    onCommitted: ({ entries, done }) => {
      for (const change of entries.map(confChangeOfEntry)) if (change) this.log.applyConfChange(change);
      this.applied.push(...entries.map(({ index }) => index));
      done();
    },
  };
  readonly confState;
  readonly leadership;
  readonly log;
  handlers;
  peers;

  constructor({ voters = [1n, 2n, 3n], learners = [], ...options } = {}) {
    const { clock, stats, logger, wal, client } = this;
    const confState = { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false };
    this.confState = confState;
    this.leadership = this.#makeLeadership();
    const snapshot = { index: BASE, term: 1, confState };
    const hardState = { term: 1, vote: 0n, commit: BASE };
    this.log = new Consensus({
      clock,
      stats,
      logger,
      wal,
      client,
      selfId: 1n,
      leadership: this.leadership,
      random: seededRandom(1),
      tickMs: TICK_MS,
      electionTicks: 10,
      catchUpBytes: Infinity,
      requestTimeoutMs: 5000,
      peerDialWindowMs: 300,
      preVote: true,
      hasFastElection: true,
      redirectsClients: true,
      recovered: { snapshot, confState, hardState, entries: [], appliedIndex: BASE },
      members: [...voters, ...learners].map((id) => ({ id, peerUrls: [] })),
      removedIds: [],
      initialPeers: [],
      refutedReporters: [],
      retentionSpace: { snapshotBytes: () => 0 },
      connect: (handlers, peers) => {
        [this.handlers, this.peers] = [handlers, peers];
        return this.network;
      },
      onFailure: (error) => this.failures.push(error),
      ...options,
    });
    onTestFinished(() => expect(this.failures).toEqual([]));
  }

  #makeLeadership() {
    const pauses = new PauseDetector(this.clock, TICK_MS);
    let id = 0n;
    const confirmation = new LeaderConfirmation({
      clock: this.clock,
      pauses,
      requestConfirmation: (context) => this.log.confirmLeader(context),
      nextId: () => ++id,
      electionTimeoutMs: 1000,
      timeoutMs: 5000,
    });
    return new Leadership(pauses, confirmation);
  }

  /** Lets time pass. Without an argument, it only runs what is due. */
  async run(ms = 0) {
    const endMs = this.clock.nowMs + ms;
    for (let idleRounds = 0; idleRounds < 4; idleRounds += Number(this.clock.nowMs === endMs)) {
      await new Promise(setImmediate);
      this.clock.advance(Math.min(20, endMs - this.clock.nowMs));
    }
  }

  /** Receives a message, by default from member 2 in term 2. */
  async receive(type, fields = {}) {
    this.handlers.onMessage(makeMessage({ type: MessageType[type], from: 2n, to: 1n, term: 2, ...fields }));
    await this.run();
  }

  /** Removes and returns the sent messages of one type. */
  take(type) {
    const matching = this.sent.filter((message) => message.type === MessageType[type]);
    this.sent.splice(0, Infinity, ...this.sent.filter((message) => !matching.includes(message)));
    return matching;
  }

  /** Makes this member follow member 2 in term 2. */
  async follow() {
    await this.receive("Heartbeat");
    this.sent.length = 0;
    return this;
  }

  /** Makes this member the leader of term 2. These followers acknowledge its first entry. */
  async lead(followers = [2n, 3n]) {
    await this.receive("Heartbeat", { term: 1 });
    await this.receive("TimeoutNow", { term: 1 });
    await this.receive("VoteResp");
    for (const from of followers) await this.receive("AppResp", { from, index: BASE + 1 });
    this.leadership.onTermApplied(2);
    this.sent.length = 0;
    return this;
  }
}

function spies(...names) {
  return Object.fromEntries(names.map((name) => [name, vi.fn(async () => undefined)]));
}
