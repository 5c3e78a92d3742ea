import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { hexId, NO_NODE, type NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import type { HashKvResult } from "../../../state/mvcc/hash.ts";
import type { Clock, Timer } from "../../../lib/ports/clock.ts";
import { unlessUnreadable } from "../../../lib/ports/damage-error.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { PeerCalls, PeerHashKv } from "../../../lib/ports/network.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "../../../lib/proto/gen/rpc_pb.js";
import { corruptMembers } from "./corrupt-members.ts";
import type { Hashing } from "./hashing.ts";
import type { Leadership } from "../../../consensus/driver/leadership.ts";
import type { RequestContext } from "../proposals.ts";
import type { Command } from "../command.ts";
import type { Replica } from "../../data-dir/replica.ts";

/** How long a peer may take to hash its store. */
const HASH_TIMEOUT_MS = 5000;

/** The error of a member whose data differs from its peers'. The member must not serve clients. */
export class CorruptionError extends ExplainedError {
  override readonly name = "CorruptionError";
}

export interface CorruptionCheckOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly hashing: Hashing;
  readonly leadership: Leadership;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly propose: (command: Command, caller?: undefined, context?: RequestContext) => Promise<unknown>;
  /** Resolves once this member has applied everything that was committed before the call. */
  readonly catchUp: () => Promise<void>;
  /** How often the leader compares the full data of all members. Undefined disables the check. */
  readonly corruptCheckMs: number | undefined;
  /** How often the leader compares the hashes of finished compactions. Undefined disables the check. */
  readonly compactHashCheckMs: number | undefined;
}

/**
 * Detects corruption by comparing this member's hashes with its peers', at startup and periodically on the leader
 * (--corrupt-check-time, and the feature gates InitialCorruptCheck and CompactHashCheck).
 */
export class CorruptionCheck {
  readonly #options: CorruptionCheckOptions;
  readonly #timers: readonly Timer[];
  /** The revision of the newest compaction whose hash matched on all members. Older compactions need no check. */
  #agreedRevision = 0;

  constructor(options: CorruptionCheckOptions) {
    this.#options = options;
    const { corruptCheckMs, compactHashCheckMs } = options;
    this.#timers = [
      ...this.#schedule(corruptCheckMs, "failed to check hash KV", () => this.#compareFullHashes()),
      ...this.#schedule(compactHashCheckMs, "failed compaction hash check", () => this.#compareCompactions()),
    ];
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /**
   * Runs a check periodically while this member is the confirmed leader. A round is skipped if the previous one is
   * still running.
   */
  #schedule(intervalMs: number | undefined, failureMessage: string, check: () => Promise<void>): readonly Timer[] {
    const { clock, leadership, logger } = this.#options;
    if (intervalMs === undefined) return [];
    let isRunning = false;
    const runRound = async (): Promise<void> => {
      isRunning = true;
      try {
        await check();
      } catch (error) {
        logger.warn(failureMessage, { error: String(error) });
      } finally {
        isRunning = false;
      }
    };
    return [
      clock.every(intervalMs, () => {
        if (leadership.isConfirmedLeader && !isRunning) void runRound();
      }),
    ];
  }

  /**
   * Runs the initial check, before this member serves clients. Rejects with a CorruptionError if a peer has different
   * data at the same revision.
   */
  async runInitialCheck(): Promise<void> {
    const { selfId, hashing, logger } = this.#options;
    const local = await hashing.hashKv(0).catch(unlessUnreadable);
    if (!local) return logger.warn("skipped the initial corruption check, because a record is unreadable");
    logger.info("starting initial corruption check", { revision: local.revision, hash: local.hash });
    const responses = await this.#fetchPeerHashes(local.revision, ({ id, peerUrls }) =>
      logger.warn("cannot fetch hash from slow remote peer", {
        "local-member-id": hexId(selfId),
        "local-member-revision": local.revision,
        "local-member-compact-revision": local.compactRevision,
        "local-member-hash": local.hash,
        "remote-peer-id": hexId(id),
        "remote-peer-endpoints": peerUrls,
      }),
    );
    const differing = responses.filter(({ response }) => hashesDiffer(local, response));
    if (differing.length > 0) {
      const peers = differing.map(({ member }) => hexId(member.id)).join(", ");
      throw new CorruptionError(
        `found data inconsistency with peers: at revision ${String(local.revision)} this member's hash is ` +
          `${String(local.hash)}, which differs from that of ${peers}; replace the member whose data is wrong`,
      );
    }
    logger.info("initial corruption checking passed; no corruption", { asked: responses.length });
  }

  /**
   * Compares the full data of all members (etcd's PeriodicCheck). The same revisions must have the same hash, and no
   * follower can be ahead of a leader that has caught up with the log. A round raises at most one alarm, because a
   * single alarm already stops the cluster from serving.
   */
  async #compareFullHashes(): Promise<void> {
    const { selfId, hashing, catchUp, logger } = this.#options;
    const hashBefore = await hashing.hashKv(0);
    const responses = await this.#fetchPeerHashes(hashBefore.revision);
    await catchUp();
    const hashAfter = await hashing.hashKv(0);
    const hasChanged =
      hashAfter.revision === hashBefore.revision &&
      hashAfter.compactRevision === hashBefore.compactRevision &&
      hashAfter.hash !== hashBefore.hash;
    const suspect = responses.find(
      ({ response }) =>
        response.revision > hashAfter.revision ||
        response.compactRevision > hashAfter.compactRevision ||
        hashesDiffer(hashBefore, response),
    );
    if (hasChanged) await this.#raiseAlarm(selfId, hashBefore);
    else if (suspect) await this.#raiseAlarm(suspect.member.id, hashBefore);
    logger.info("finished peer corruption check", { "number-of-peers-checked": responses.length });
  }

  /** Checks that the newest compaction that all members have finished has the same hash on each of them. */
  async #compareCompactions(): Promise<void> {
    const { replica, logger } = this.#options;
    const unchecked = replica.machine.mvcc.cachedHashes().filter(({ revision }) => revision > this.#agreedRevision);
    let checked = 0;
    for (const local of unchecked) {
      checked++;
      if ((await this.#compareCompaction(local)) === "settled") break;
    }
    logger.info("finished compaction hash check", { "number-of-hashes-checked": checked });
  }

  /**
   * Compares the members' hashes of one compaction. Returns "settled" if all members agree or corruption was found, and
   * "open" if the result is inconclusive. That happens when a member has no comparable hash, because it is unreachable
   * or because it resumed the compaction after an interruption.
   */
  async #compareCompaction(local: HashKvResult): Promise<"settled" | "open"> {
    const { selfId } = this.#options;
    const peerCount = this.#peers().length;
    const responses = (await this.#fetchPeerHashes(local.revision)).filter(({ response }) =>
      isComparable(local, response),
    );
    const hashes = responses.map(({ member, response }) => ({ id: member.id, hash: response.hash }));
    const corrupt = corruptMembers([{ id: selfId, hash: local.hash }, ...hashes], peerCount + 1);
    for (const id of corrupt) await this.#raiseAlarm(id, local);
    if (corrupt.length > 0) return "settled";
    if (responses.length < peerCount) return "open";
    this.#agreedRevision = local.revision;
    return "settled";
  }

  async #raiseAlarm(memberID: NodeId, { revision, hash }: HashKvResult): Promise<void> {
    const { leadership, logger, propose } = this.#options;
    // The comparison assumed that this member is the leader. If leadership has moved, the new leader runs its own
    // check.
    if (!leadership.isConfirmedLeader) return;
    logger.error(
      "data differs between members; raising the CORRUPT alarm, which blocks key requests. Replace the corrupt " +
        "member, then disarm the alarm",
      {
        "corrupt-member-id": memberID === NO_NODE ? "unknown" : hexId(memberID),
        revision,
        "leader-hash": hash,
      },
    );
    await propose(
      { alarm: { action: AlarmAction.ACTIVATE, memberID, alarm: AlarmType.CORRUPT } },
      undefined,
      leadership.context,
    );
  }

  /** Leaves out the standby, because its faults must neither raise the alarm nor keep a voter from starting. */
  #peers(): readonly Member[] {
    const { selfId, replica } = this.#options;
    return replica.machine.membership.members.filter((member) => member.id !== selfId && !member.isStandby);
  }

  /**
   * Requests the peers' hashes, and returns the responses that arrived. A peer that is down, is behind or has compacted
   * further has no hash to compare. `onBehind` replaces the warning about a peer that is behind.
   */
  async #fetchPeerHashes(
    revision: number,
    onBehind?: (member: Member) => void,
  ): Promise<readonly { readonly member: Member; readonly response: PeerHashKv }[]> {
    const { calls, logger } = this.#options;
    const responses = await Promise.all(
      this.#peers().map(async (member) => {
        try {
          return { member, response: await calls.hashKv(member.peerUrls, revision, HASH_TIMEOUT_MS) };
        } catch (error) {
          const reason = error instanceof DomainError ? error.fault : String(error);
          if (onBehind && reason === "future-revision") onBehind(member);
          else
            logger.warn("failed to get a peer's hash for the corruption check", {
              "remote-peer-id": hexId(member.id),
              reason,
            });
          return undefined;
        }
      }),
    );
    return responses.filter((response) => response !== undefined);
  }
}

/** Checks whether two hashes cover the same revisions, and differ. */
export function hashesDiffer(local: HashKvResult, other: PeerHashKv): boolean {
  return isComparable(local, other) && other.hash !== local.hash;
}

/** Checks whether two hashes cover the same range of revisions. Only then can they be compared. */
function isComparable(local: HashKvResult, other: PeerHashKv): boolean {
  return other.compactRevision === local.compactRevision && other.hashRevision === local.revision;
}
