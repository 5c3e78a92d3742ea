import { create } from "@bufbuild/protobuf";
import { DomainError, type Fault } from "#/server/lib/base/domain-error.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import type { Revision } from "#/server/lib/base/ids.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Outcome } from "#/server/state/apply/outcome.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { RequestContext } from "#/server/member/tasks/proposals.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import { RangeRequestSchema, type TxnResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Change, History } from "./history.ts";
import type { FailedWriteChecker } from "./failed-write-checker.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import type { LinearizabilityChecker } from "./linearizability-checker.ts";
import type { MemberListChecker } from "./member-list-checker.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { VirtualTime } from "./virtual-time.ts";

const KEYS = 6;
const MAX_VALUE_PADDING = 400;
const CLIENT_TIMEOUT_MS = 4000;
const MAX_CALL_INTERVAL_MS = 120;
/** How often a client that follows redirects tries a call, as etcd's Go client does. */
const MAX_ATTEMPTS = 100;
const RETRY_DELAY_MS = 25;
const REDIRECTION = { refuse: () => new DomainError("not-submitted") };
const RETAINED_REVISIONS = 15;
/**
 * The renewal interval. Like real lease owners, the simulated ones renew on a timer, even while the other clients are
 * blocked.
 */
const RENEW_EVERY_MS = 700;
/** A late owner renews between this long before its lease's end and twice as long after it. */
const LAST_MOMENT_MS = 250;
/** How often, and how many times, a sticky owner renews on the member that led at its grant. */
const STICKY = { everyMs: 250, renewals: 16 };

export interface WorkloadOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly history: History;
  readonly linearizability: LinearizabilityChecker;
  readonly leases: LeaseChecker;
  readonly failedWrites: FailedWriteChecker;
  readonly lists: MemberListChecker;
  readonly members: () => readonly SimulatedMember[];
}

interface Call {
  readonly caller: string;
  readonly node: Node;
  readonly calledAt: number;
  readonly calledMs: number;
  readonly canReceiveResponse: () => boolean;
  /** The request context, through which the member sees whether the client has stopped waiting. */
  readonly context: RequestContext;
  /** The values that the call has sent and that have not been acknowledged yet. */
  readonly pending: Set<string>;
}

/** Simulated clients that write, read, compact and hold leases through random members until they are stopped. */
export class Workload {
  readonly #options: WorkloadOptions;
  #isStopped = false;
  #valueCount = 0;
  #lastLeaseId = 0n;
  readonly #recentValues = new Map<string, string>();
  readonly #heldLeases: bigint[] = [];
  readonly counts: Record<string, number> = {};
  readonly faults: Record<string, number> = {};

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  start(clients: number): void {
    for (let client = 0; client < clients; client++)
      this.#scheduleNextCall(`client ${String(client)}`, client % 2 === 0);
    this.#keepAlive();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Writes one key. Resolves to true if the write was acknowledged in time, and to false otherwise. */
  async writeOnce(member: SimulatedMember): Promise<boolean> {
    const before = this.counts["put"] ?? 0;
    await this.#call("final writer", member, (call) => this.#put(call));
    return (this.counts["put"] ?? 0) > before;
  }

  #scheduleNextCall(clientName: string, followsRedirects: boolean): void {
    const { time, random } = this.#options;
    time.after(random.below(MAX_CALL_INTERVAL_MS), () => {
      if (this.#isStopped) return;
      this.#callWithRetries(clientName, followsRedirects).then(
        () => {
          this.#scheduleNextCall(clientName, followsRedirects);
        },
        (error: unknown) => {
          this.unexpectedError ??= error;
        },
      );
    });
  }

  /**
   * Tries a random operation on one member after another, for as long as they refuse it as never submitted. Each attempt
   * writes its own value, so that the checkers can tell which attempt was applied.
   */
  async #callWithRetries(clientName: string, followsRedirects: boolean): Promise<void> {
    const { time, random } = this.#options;
    const roll = random.below(100);
    for (let attempt = 0; attempt < MAX_ATTEMPTS && !this.#isStopped; attempt++) {
      const member = this.randomMember();
      if (!member) return;
      const fault = await this.#call(clientName, member, (call) => this.#runOperation(call, roll), followsRedirects);
      if (fault !== "not-submitted") return;
      await time.sleep(RETRY_DELAY_MS);
    }
  }

  #keepAlive(): void {
    this.#options.time.after(RENEW_EVERY_MS, () => {
      if (this.#isStopped) return;
      for (const id of this.#heldLeases) {
        const member = this.randomMember();
        if (!member) continue;
        this.#call("lease owner", member, (call) => this.#renewLease(call, id)).catch((error: unknown) => {
          this.unexpectedError ??= error;
        });
      }
      this.#keepAlive();
    });
  }

  randomMember(): SimulatedMember | undefined {
    const running = this.#options.members().filter(({ node }) => node !== undefined && !node.isLearner);
    return running[this.#options.random.below(running.length)];
  }

  /** The first violation or unexpected error that a call has thrown. */
  unexpectedError: unknown;

  /** Makes one call, and resolves with the fault that the member has responded with, if any. */
  async #call(
    clientName: string,
    member: SimulatedMember,
    operation: (call: Call) => Promise<void>,
    followsRedirects = false,
  ): Promise<Fault | undefined> {
    const { time, history } = this.#options;
    const { node, process } = member;
    if (!node || !process) return undefined;
    let isFinished = false;
    const call: Call = {
      caller: `${clientName} at ${member.name}, ${time.nowMs.toFixed(0)} ms`,
      node,
      calledAt: history.nextTimestamp(),
      calledMs: time.nowMs,
      canReceiveResponse: () => process.isAlive && !isFinished,
      context: {
        get isCancelled() {
          return isFinished;
        },
        redirection: followsRedirects ? REDIRECTION : undefined,
      },
      pending: new Set(),
    };
    const timeout = Promise.withResolvers<undefined>();
    const timer = time.after(CLIENT_TIMEOUT_MS, () => {
      this.faults["no response"] = (this.faults["no response"] ?? 0) + 1;
      timeout.resolve(undefined);
    });
    try {
      const running = process.waitUntilRunning().then(() => (isFinished ? undefined : operation(call)));
      await Promise.race([running, timeout.promise, process.death.catch(() => undefined)]);
      return undefined;
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      this.faults[error.fault] = (this.faults[error.fault] ?? 0) + 1;
      if (error.fault === "not-submitted")
        for (const value of call.pending) this.#options.failedWrites.recordRefusal(value);
      return error.fault;
    } finally {
      isFinished = true;
      timer.cancel();
      for (const value of call.pending) this.#options.failedWrites.recordFailure(value, time.nowMs);
    }
  }

  #runOperation(call: Call, roll: number): Promise<void> {
    if (roll < 40) return this.#put(call);
    if (roll < 60) return this.#range(call);
    if (roll < 68) return this.#delete(call);
    if (roll < 83) return this.#compareAndPut(call);
    if (roll < 86) return this.#compact(call);
    if (roll < 91) return this.#grant(call);
    if (roll < 98) return this.#renew(call);
    return this.#revoke(call);
  }

  async #put(call: Call): Promise<void> {
    const key = this.#randomKey();
    const value = this.#newValue(call);
    await this.#write("put", call, { put: { key: bytes(key), value: bytes(value) } }, () => [{ key, value }]);
    this.#recentValues.set(key, value);
    if (this.#options.random.below(3) === 0) this.#followUp(call, (next) => this.#range(next));
  }

  async #delete(call: Call): Promise<void> {
    const key = this.#randomKey();
    const deleteRange = { key: bytes(key), prevKv: true };
    await this.#write("delete", call, { deleteRange }, (outcome) =>
      outcome.changes.length > 0 ? [{ key, value: undefined }] : [],
    );
  }

  /** Compares against a recently written value, so that the comparison often succeeds. */
  async #compareAndPut(call: Call): Promise<void> {
    const key = this.#randomKey();
    const expected = this.#recentValues.get(key) ?? "none";
    const value = this.#newValue(call);
    const target = { result: 0, target: 3, key: bytes(key), targetUnion: { case: "value", value: bytes(expected) } };
    const put = { request: { case: "requestPut", value: { key: bytes(key), value: bytes(value) } } };
    const txn = { compare: [target], success: [put], failure: [] } as NonNullable<Command["txn"]>;
    const outcome = await call.node.propose({ txn }, undefined, call.context);
    const response = await this.#resolveResponse(call, outcome);
    if (response === undefined || !call.canReceiveResponse()) return;
    const hasPut = (response as TxnResponse).succeeded;
    this.#recordResponse("txn", call, outcome.revision, {
      changes: hasPut ? [{ key, value }] : [],
      saw: hasPut ? [{ key, value: expected }] : [],
      sawNot: hasPut ? [] : [{ key, value: expected }],
    });
    if (hasPut) this.#recentValues.set(key, value);
  }

  async #range(call: Call): Promise<void> {
    const checkMemberList = this.#options.lists.beginRead(call.caller);
    await call.node.linearizable(call.context);
    if (call.canReceiveResponse()) checkMemberList(call.node.members.list());
    const request = create(RangeRequestSchema, { key: bytes("k"), rangeEnd: bytes("l") });
    const { mvcc } = call.node.machine;
    const revision = mvcc.currentRevision;
    const { kvs } = await call.node.read(readRange(mvcc, mvcc, request));
    if (!call.canReceiveResponse()) return;
    const found = new Map(kvs.map((kv) => [text(kv.key), text(kv.value)]));
    const saw = Array.from({ length: KEYS }, (_, key) => ({ key: keyName(key), value: found.get(keyName(key)) }));
    this.#recordResponse("range", call, revision, { changes: [], saw, sawNot: [] });
  }

  async #compact(call: Call): Promise<void> {
    const revision = call.node.machine.mvcc.currentRevision - RETAINED_REVISIONS;
    if (revision > 1) await this.#write("compact", call, { compaction: { revision: BigInt(revision) } }, () => []);
  }

  async #grant(call: Call): Promise<void> {
    const { random, leases } = this.#options;
    const id = ++this.#lastLeaseId;
    const ttl = 3 + random.below(4);
    leases.recordGrant(id, ttl, call.calledMs);
    await this.#write("grant", call, { leaseGrant: { ID: id, TTL: BigInt(ttl) } }, () => []);
    if (!call.canReceiveResponse()) return;
    const roll = random.below(3);
    if (roll === 0) this.#heldLeases.push(id);
    else if (roll === 1) this.#renewAtLastMoment(id, ttl * 1000);
    else this.#renewOnLeader(id, ttl * 1000).catch((error: unknown) => (this.unexpectedError ??= error));
    if (this.#heldLeases.length > 5) this.#heldLeases.shift();
    // A client must be able to use a lease immediately after the grant, regardless of which member granted it.
    this.#followUp(call, (next) => this.#renewLease(next, id));
    this.#followUp(call, (next) => this.#useLease(next, id, next.node.leases.timeToLive(id, false, next.context)));
    this.#followUp(call, (next) => this.#useLease(next, id, this.#attach(next, id)));
  }

  #renewAtLastMoment(id: bigint, ttlMs: number): void {
    const { time, random } = this.#options;
    time.after(ttlMs - LAST_MOMENT_MS + random.below(3 * LAST_MOMENT_MS), () => {
      const member = this.randomMember();
      if (!member || this.#isStopped) return;
      this.#call("late owner", member, async (call) => {
        await this.#renewLease(call, id);
        this.#count("late renewal");
        this.#renewAtLastMoment(id, ttlMs);
      }).catch((error: unknown) => {
        this.unexpectedError ??= error;
      });
    });
  }

  /**
   * Renews a lease on the current leader until that member loses its role, which is the worst case for a handover. The
   * owner then stops, and looks for the lease just before its TTL is over.
   */
  async #renewOnLeader(id: bigint, ttlMs: number): Promise<void> {
    const { time, members } = this.#options;
    const leader = members().find(({ node }) => node?.leadership.isLeader);
    let renewedMs = time.nowMs;
    for (let count = 0; count < STICKY.renewals && leader?.node?.leadership.isLeader && !this.#isStopped; count++) {
      const renewal = this.#call("sticky owner", leader, async (call) => {
        await this.#renewLease(call, id);
        renewedMs = call.calledMs;
      });
      await Promise.all([renewal, time.sleep(STICKY.everyMs)]);
    }
    await time.sleep(Math.max(0, renewedMs + 0.95 * ttlMs - time.nowMs));
    const member = this.randomMember();
    if (!member || this.#isStopped) return;
    await this.#call("sticky owner", member, (call) =>
      this.#useLease(call, id, call.node.leases.timeToLive(id, false, call.context)),
    );
  }

  /** Starts a call on a random member at the moment at which `previous` has its response. */
  #followUp(previous: Call, operation: (call: Call) => Promise<void>): void {
    const member = this.randomMember();
    if (!member || !previous.canReceiveResponse()) return;
    this.#call("next caller", member, operation).catch((error: unknown) => {
      this.unexpectedError ??= error;
    });
  }

  async #attach(call: Call, id: bigint): Promise<void> {
    const key = this.#options.leases.leaseKey(id);
    const value = this.#newValue(call);
    const put = { key: bytes(key), value: bytes(value), lease: id };
    await this.#write("attach", call, { put }, () => [{ key, value }]);
  }

  async #renew(call: Call): Promise<void> {
    const id = this.#heldLeases[this.#options.random.below(this.#heldLeases.length)];
    if (id !== undefined) await this.#renewLease(call, id);
  }

  async #renewLease(call: Call, id: bigint): Promise<void> {
    await this.#useLease(call, id, call.node.leases.renew(id, call.context));
    if (!call.canReceiveResponse()) return;
    this.#options.leases.recordRenewal(id, call.calledMs);
    this.#count("renew");
  }

  /** Awaits a request that needs the lease, and checks that a lease that it does not find may have ended. */
  async #useLease(call: Call, id: bigint, request: Promise<unknown>): Promise<void> {
    const { leases, time } = this.#options;
    try {
      await request;
    } catch (error) {
      const isLeaseNotFound = error instanceof DomainError && error.fault === "lease-not-found";
      if (isLeaseNotFound && call.canReceiveResponse()) leases.recordNotFound(id, time.nowMs);
      throw error;
    }
  }

  async #revoke(call: Call): Promise<void> {
    const [id] = this.#heldLeases.splice(this.#options.random.below(Math.max(1, this.#heldLeases.length)), 1);
    if (id === undefined) return;
    this.#options.leases.recordRevokeRequest(id);
    const key = this.#options.leases.leaseKey(id);
    await this.#write("revoke", call, { leaseRevoke: { ID: id } }, (outcome) =>
      outcome.changes.length > 0 ? [{ key, value: undefined }] : [],
    );
  }

  async #write(
    kind: string,
    call: Call,
    command: Command,
    changes: (outcome: Outcome) => readonly Change[],
  ): Promise<void> {
    const outcome = await call.node.propose(command, undefined, call.context);
    if (this.#isAheadOfLeader(call.node)) this.#count("early commit");
    const response = await this.#resolveResponse(call, outcome);
    if (response === undefined || !call.canReceiveResponse()) return;
    this.#recordResponse(kind, call, outcome.revision, { changes: changes(outcome), saw: [], sawNot: [] });
  }

  #isAheadOfLeader({ raftStatus: { leader, term, commitIndex } }: Node): boolean {
    const node = this.#options.members().find(({ id }) => id === leader)?.node;
    return (
      node?.leadership.isLeader === true && node.raftStatus.term === term && node.raftStatus.commitIndex < commitIndex
    );
  }

  async #resolveResponse(call: Call, { fault, response }: Outcome): Promise<unknown> {
    if (fault !== undefined) throw new DomainError(fault);
    if (!response) throw new Error("a client request must have a response");
    return call.node.resolve(response);
  }

  #recordResponse(
    kind: string,
    { caller, calledAt, calledMs, pending }: Call,
    revision: Revision,
    observations: Pick<Parameters<LinearizabilityChecker["recordResponse"]>[0], "changes" | "saw" | "sawNot">,
  ): void {
    this.#options.linearizability.recordResponse({ caller: `${caller}: ${kind}`, calledAt, revision, ...observations });
    if (observations.changes.length > 0) this.#options.failedWrites.recordSuccess(revision, calledMs);
    pending.clear();
    this.#count(kind);
  }

  #count(kind: string): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + 1;
  }

  #randomKey(): string {
    return keyName(this.#options.random.below(KEYS));
  }

  /** Returns a unique value and records it as pending for the call. */
  #newValue({ pending }: Call): string {
    const value = `${String(++this.#valueCount)}-`.padEnd(13 + this.#options.random.below(MAX_VALUE_PADDING), "x");
    pending.add(value);
    return value;
  }
}

function keyName(number: number): string {
  return `k${String(number)}`;
}

function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

function text(value: Uint8Array): string {
  return new TextDecoder().decode(value);
}
