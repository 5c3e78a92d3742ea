import type { LeaseId } from "#/server/lib/base/ids.ts";
import type { LeaseKeepAliveResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import type { ClientWorld } from "./client-world.ts";
import type { LeaseChecker } from "./lease-checker.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { openStream, type ClientStream } from "./stream-client.ts";

/** The interval at which etcd's Go client sends the renewals that are due, and reopens a stream. */
const PERIOD_MS = 500;

/** Renews one lease on a keepalive stream, which it opens again on another member as etcd's Go client does. */
export class LeaseSession {
  readonly id: LeaseId;
  /** Whether a member has reported that the lease is gone. */
  isExpired = false;
  readonly #world: ClientWorld;
  readonly #leases: LeaseChecker;
  #stream: ClientStream | undefined;
  /** The times at which the stream's unanswered renewals were sent. */
  #sentTimes: number[] = [];
  #isStopped = false;

  constructor(world: ClientWorld, leases: LeaseChecker, id: LeaseId) {
    this.#world = world;
    this.#leases = leases;
    this.id = id;
    this.#renew();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stream?.cancel();
  }

  #renew(): void {
    const { time, pickMember } = this.#world;
    if (this.#isStopped) return;
    const member = this.#stream ? undefined : pickMember();
    if (member) this.#open(member);
    this.#sentTimes.push(time.nowMs);
    this.#stream?.send({ ID: this.id });
    time.after(PERIOD_MS, () => this.#renew());
  }

  #open(member: SimulatedMember): void {
    const { time, count, fail } = this.#world;
    this.#sentTimes = [];
    this.#stream = openStream(member, "LeaseKeepAlive", ({ TTL }: LeaseKeepAliveResponse) => {
      try {
        this.isExpired ||= TTL === 0n;
        if (TTL === 0n) this.#leases.recordNotFound(this.id, time.nowMs);
        else this.#leases.recordRenewal(this.id, this.#sentTimes[0]!);
        this.#sentTimes.shift();
      } catch (error) {
        fail(error);
      }
    });
    this.#stream.ended.then((fault) => {
      if (fault === "impaired") count("moved keepalive");
      this.#stream = undefined;
    }, fail);
  }
}
