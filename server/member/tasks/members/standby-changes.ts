import { DomainError } from "../../../lib/base/domain-error.ts";
import { hexId, type NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import { checkSwitchover, standbyRefusal, switchoverChanges } from "../../../state/cluster/switchover.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import type { PeerCalls } from "../../../lib/ports/network.ts";
import { hashesDiffer } from "../integrity/corruption-check.ts";
import type { RequestContext } from "../proposals.ts";
import { memberAddition } from "./member-addition.ts";
import type { ConfChangeQueue } from "./conf-change-queue.ts";

/** A call may have to open a connection to the other site first. */
const CALL_TIMEOUT_MS = 3000;

const encoder = new TextEncoder();

export interface StandbyChangesOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly confChanges: Pick<ConfChangeQueue, "run">;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  /** Resolves once this member has applied everything that was committed before the call. */
  readonly catchUp: () => Promise<void>;
}

/** Adds members to the standby, and swaps them with the voters. Both work on any member, and are safe to repeat. */
export class StandbyChanges {
  readonly #options: StandbyChangesOptions;

  constructor(options: StandbyChangesOptions) {
    this.#options = options;
  }

  /** Adds a member to the standby, or returns the one that has these URLs. */
  async add(urls: readonly string[], requestContext: RequestContext): Promise<Member> {
    const { replica, confChanges, clock, catchUp } = this.#options;
    await catchUp();
    const peerUrls = urls.toSorted();
    const { members } = replica.machine.membership;
    const existing = members.find((member) => member.isStandby && member.peerUrls.join() === peerUrls.join());
    if (existing) return existing;
    const { member, ...addition } = memberAddition(clock, {
      peerUrls,
      isLearner: true,
      isStandby: true,
      replaces: undefined,
    });
    // Once a standby exists, a member that is down must not prevent its repair.
    const mustRespond = !members.some(({ isStandby }) => isStandby);
    await Promise.all(this.#peers.map((peer) => this.#checkRunsKvorum(peer, mustRespond)));
    await confChanges.run({ ...addition, requestContext, check: () => Promise.resolve() });
    return member;
  }

  /** Performs the switchover with this number, unless it or a later one has begun. */
  async switchOver(number: number, requestContext: RequestContext): Promise<void> {
    const { replica, confChanges, catchUp } = this.#options;
    await catchUp();
    const hasBegun = (): boolean => number > 0 && number <= replica.machine.membership.switchovers;
    if (hasBegun()) return;
    const swaps = switchoverChanges(replica.machine.membership.members);
    const check = async (): Promise<void> => {
      checkSwitchover(replica.machine.membership, number, swaps);
      await Promise.all(this.#peers.map((peer) => this.#checkLevel(peer)));
    };
    const context = encoder.encode(JSON.stringify({ switchover: number }));
    await confChanges
      .run({ requestContext, changes: swaps, context, check, prepare: () => this.#checkHashes(), isJoint: true })
      .catch((error: unknown) => {
        if (!(error instanceof DomainError && error.fault === "standby-refused")) throw error;
        // A refusal by the state machine has no detail.
        if (!hasBegun()) throw standbyRefusal(error.detail ?? "the members have changed: try again");
      });
  }

  get #peers(): readonly Member[] {
    return this.#options.replica.machine.membership.members.filter(({ id }) => id !== this.#options.selfId);
  }

  /** The corruption checks leave out the standby. Members keep the hash of a compaction, so comparing it costs little. */
  async #checkHashes(): Promise<void> {
    const { replica, calls } = this.#options;
    const [own] = replica.machine.mvcc.cachedHashes();
    if (!own) return;
    const compare = async (peer: Member): Promise<void> => {
      const other = await calls.hashKv(peer.peerUrls, own.revision, CALL_TIMEOUT_MS).catch(() => undefined);
      if (!other || !hashesDiffer(own, other)) return;
      const remedy = 'find the wrong member with "etcdctl endpoint hashkv", and replace it';
      throw standbyRefusal(`${label(peer)} has other data at revision ${String(own.revision)}: ${remedy}`);
    };
    await Promise.all(this.#peers.map(compare));
  }

  /** An etcd would refuse a change that the others apply. */
  async #checkRunsKvorum(member: Member, mustRespond: boolean): Promise<void> {
    const version = await this.#options.calls.version(member.peerUrls, CALL_TIMEOUT_MS).catch(() => undefined);
    if (!version && mustRespond) throw standbyRefusal(`${label(member)} does not respond: repair it first`);
    if (version && version.kvorum === undefined)
      throw standbyRefusal(`${label(member)} runs etcd: start it with Kvorum first`);
  }

  /**
   * The joint configuration needs a majority of each site, so a member that lags would pause the writes. A member answers
   * this call after a linearizable read, which shows that it has a leader and has applied every committed entry.
   */
  async #checkLevel(member: Member): Promise<void> {
    const { calls, electionTimeoutMs } = this.#options;
    await this.#checkRunsKvorum(member, true);
    await calls.downgradeEnabled(member.peerUrls, electionTimeoutMs).catch(() => {
      throw standbyRefusal(`${label(member)} is more than ${String(electionTimeoutMs)} ms behind: let it catch up`);
    });
  }
}

function label({ id, name }: Member): string {
  return name === "" ? `member ${hexId(id)}` : name;
}
