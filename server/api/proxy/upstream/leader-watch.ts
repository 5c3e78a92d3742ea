import { create } from "@bufbuild/protobuf";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import { Watch, WatchRequestSchema } from "../../../lib/proto/gen/rpc_pb.js";
import { faultStatus } from "../../../lib/rpc/fault-status.ts";
import { pause } from "../../../lib/timers/pause.ts";
import { after } from "../../../lib/timers/after.ts";
import { originWith, type Origin, type Upstream } from "./upstream.ts";

/**
 * A key that is watched only to detect the loss of the leader, as in etcd's grpcproxy/leader. The watch starts at a
 * revision that is never reached.
 */
const LOST_LEADER_KEY = new TextEncoder().encode("__lostleader");
const UNREACHABLE_REVISION = 2n ** 63n - 3n;
/** The delay before checking again whether the cluster has a leader. */
const RETRY_PAUSE_MS = 100;
/** How long to wait for the watch's first response before assuming that there is no leader. */
const FIRST_RESPONSE_TIMEOUT_MS = 1000;

/** A subscription to leader loss, held by a stream that requires a leader. */
export interface LeaderGuard {
  /** Rejects with `no-leader` when the cluster has no leader. */
  readonly lost: Promise<never>;
  stop(): void;
}

/**
 * Tracks whether the cluster has a leader, for streams that require one. The watch starts with the first such stream.
 */
export class LeaderWatch {
  readonly #upstream: Upstream;
  readonly #guards = new Set<(error: Error) => void>();
  #hasLeader: boolean | undefined;
  #isWatching = false;

  constructor(upstream: Upstream) {
    this.#upstream = upstream;
  }

  /** Subscribes a call to leader loss. Returns undefined if the call does not require a leader. */
  guard(call: Origin): LeaderGuard | undefined {
    if (call.metadata("hasleader") !== "true") return undefined;
    if (!this.#isWatching) void this.#watch();
    const { promise, reject } = Promise.withResolvers<never>();
    // The stream may end before the leader is lost, so avoid an unhandled rejection.
    promise.catch(() => undefined);
    if (this.#hasLeader === false) reject(new DomainError("no-leader"));
    else this.#guards.add(reject);
    return {
      lost: promise,
      stop: () => {
        this.#guards.delete(reject);
      },
    };
  }

  async #watch(): Promise<void> {
    this.#isWatching = true;
    for (;;) {
      if (!(await this.#watchOnce())) this.#onLeaderLost();
      await pause(RETRY_PAUSE_MS, { keepsAlive: false });
    }
  }

  /**
   * Returns true if a stream that has worked ends for another reason than the loss of the leader, such as the enabling
   * of authentication. The next stream then decides.
   */
  async #watchOnce(): Promise<boolean> {
    const stream = this.#upstream.duplex(Watch.method.watch, originWith({ hasleader: "true" }));
    const value = { key: LOST_LEADER_KEY, startRevision: UNREACHABLE_REVISION };
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } }));
    let hasResponded = false;
    const timer = after(FIRST_RESPONSE_TIMEOUT_MS, () => {
      if (!hasResponded) this.#onLeaderLost();
    });
    try {
      for await (const { created, canceled } of stream) {
        // Even a watch that is denied proves that the member has a leader.
        if (created || canceled) hasResponded = this.#hasLeader = true;
      }
      return false;
    } catch (error) {
      return hasResponded && messageOf(error) !== faultStatus["no-leader"][1];
    } finally {
      timer.cancel();
    }
  }

  #onLeaderLost(): void {
    this.#hasLeader = false;
    for (const reject of this.#guards) reject(new DomainError("no-leader"));
    this.#guards.clear();
  }
}
