import { create } from "@bufbuild/protobuf";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { LeaseId, Revision } from "#/server/lib/base/ids.ts";
import { readRange } from "#/server/state/mvcc/range-wire-response.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Command } from "#/server/member/tasks/command.ts";
import type { RequestContext } from "#/server/member/tasks/proposals.ts";
import type { ClientWorld } from "./client-world.ts";
import { Violation, type History } from "./history.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import { LeaseSession } from "./lease-session.ts";
import { ResumingWatch } from "./resuming-watch.ts";
import type { WatchChecker } from "./watch-checker.ts";

/** The keys of the long watches. No client writes the first two. */
const WATCHED_KEYS = ["quiet-1", "quiet-2", "k0"];
const CONTENDERS = 2;
const FIRST_LEASE_ID = 1_000_000n;
const TTL_SECONDS = 4;
const MAX_HOLD_MS = 4000;
const CALL_TIMEOUT_MS = 4000;
const POLL_MS = 100;

/** Simulated clients that hold quiet watches, and that contend for one lock as etcd's `concurrency.Mutex` does. */
export class StreamWorkload {
  readonly #world: ClientWorld;
  readonly #checkers: { readonly history: History; readonly leases: LeaseChecker; readonly watches: WatchChecker };
  /** The leases of the clients that have acquired the lock and have not released it. */
  readonly #holders = new Set<LeaseId>();
  #nextLeaseId = FIRST_LEASE_ID;
  #isStopped = false;

  constructor(world: ClientWorld, checkers: { history: History; leases: LeaseChecker; watches: WatchChecker }) {
    this.#world = world;
    this.#checkers = checkers;
  }

  start(): void {
    for (const key of WATCHED_KEYS) this.#repeat(() => this.#watchUntilCompacted(key));
    for (let contender = 0; contender < CONTENDERS; contender++) this.#repeat(() => this.#contend());
  }

  stop(): void {
    this.#isStopped = true;
  }

  #repeat(step: () => Promise<void>): void {
    this.#world.time.after(POLL_MS, () => {
      if (!this.#isStopped) step().then(() => this.#repeat(step), this.#world.fail);
    });
  }

  #watch(key: string, from: Revision, onEvent?: () => void): ResumingWatch {
    const watch = new ResumingWatch(this.#world, key, from, onEvent);
    this.#checkers.watches.open(watch.record);
    return watch;
  }

  async #watchUntilCompacted(key: string): Promise<void> {
    await this.#watch(key, this.#checkers.history.lastRevision + 1).closed;
    this.#world.count("compacted watch");
  }

  /** Takes the lock with a new lease, and holds it for a while. One holder in three dies without releasing it. */
  async #contend(): Promise<void> {
    const { time, random, count } = this.#world;
    const { leases } = this.#checkers;
    const id = this.#nextLeaseId++;
    leases.recordGrant(id, TTL_SECONDS, time.nowMs);
    if (!(await this.#write({ leaseGrant: { ID: id, TTL: BigInt(TTL_SECONDS) } }))) return;
    const session = new LeaseSession(this.#world, leases, id);
    const key = Buffer.from(`lock/${id}`);
    const isAcquired = (await this.#write({ put: { key, value: key, lease: id } })) && (await this.#acquire(session));
    if (isAcquired) {
      count("lock");
      this.#holders.add(id);
      const valid = [...this.#holders].filter((holder) => leases.isGuaranteed(holder, time.nowMs));
      if (valid.length > 1) throw new Violation(`the leases ${valid.join(" and ")} both hold the lock`);
      await time.sleep(random.below(MAX_HOLD_MS));
    }
    session.stop();
    if (random.below(3) === 0) return;
    this.#holders.delete(id);
    await this.#write({ deleteRange: { key } });
  }

  /** Waits until the session's key is the oldest. Returns false if its lease ends first. */
  async #acquire(session: LeaseSession): Promise<boolean> {
    const { time, count } = this.#world;
    while (!this.#isStopped && !session.isExpired) {
      const queue = await this.#call((node, context) => readQueue(node, context));
      if (!queue) continue;
      const position = queue.keys.indexOf(`lock/${session.id}`);
      if (position === 0) return true;
      if (position < 0) break;
      let hasEnded = false;
      const watch = this.#watch(queue.keys[position - 1]!, queue.revision + 1, () => watch.cancel());
      watch.closed.then(() => (hasEnded = true), this.#world.fail);
      const isWaiting = (): boolean => !hasEnded && !this.#isStopped && !session.isExpired;
      while (isWaiting()) await time.sleep(POLL_MS);
      watch.cancel();
    }
    if (!this.#isStopped) count("lost session");
    return false;
  }

  async #write(command: Command): Promise<boolean> {
    const outcome = await this.#call((node, context) => node.propose(command, undefined, context));
    return outcome !== undefined && outcome.fault === undefined;
  }

  /** Makes a call on a random member. Resolves with undefined, after a short delay, if it gets no result. */
  async #call<T>(operation: (node: Node, context: RequestContext) => Promise<T>): Promise<T | undefined> {
    const { time, pickMember } = this.#world;
    const { node, process } = pickMember() ?? {};
    const context = { isCancelled: false };
    const running = process?.waitUntilRunning().then(() => operation(node!, context));
    try {
      const result = await Promise.race([running, time.sleep(CALL_TIMEOUT_MS)]);
      if (result !== undefined && process?.isAlive) return result;
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
    } finally {
      context.isCancelled = true;
    }
    await time.sleep(POLL_MS);
    return undefined;
  }
}

/** Returns the lock's keys, oldest first. */
async function readQueue(node: Node, context: RequestContext): Promise<{ keys: string[]; revision: Revision }> {
  await node.linearizable(context);
  const { mvcc } = node.machine;
  const revision = mvcc.currentRevision;
  const request = create(RangeRequestSchema, { key: Buffer.from("lock/"), rangeEnd: Buffer.from("lock0") });
  const { kvs } = await node.read(readRange(mvcc, mvcc, request));
  const sorted = kvs.toSorted((a, b) => Number(a.createRevision - b.createRevision));
  return { keys: sorted.map(({ key }) => Buffer.from(key).toString()), revision };
}
