import { must } from "#/server/lib/base/assert.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { NodeConfig } from "#/server/member/assembly/node-options.ts";
import type { RequestContext } from "#/server/member/tasks/proposals.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import { SmallCluster } from "./small-cluster.ts";

/** How a call ended, and how much virtual time it took. */
export interface CallResult {
  readonly fault: string | undefined;
  readonly ms: number;
}

export const faults = (results: readonly CallResult[]) => results.flatMap(({ fault }) => fault ?? []);
export const longestMs = (results: readonly CallResult[]) => Math.max(...results.map(({ ms }) => ms));

/** Three members with a settled leader, on which a test injects one fault and times the calls. */
export class FailingCluster extends SmallCluster {
  static async started(seed: number, config: Partial<NodeConfig> = {}): Promise<FailingCluster> {
    const cluster = new FailingCluster(3, seededRandom(seed), { preVote: true, ...config });
    await cluster.start();
    await cluster.advance(1000 + seed * 17);
    return cluster;
  }

  get leader(): SimulatedMember {
    return must(this.members.find(({ node }) => node?.leadership.isLeader));
  }

  get followers(): readonly SimulatedMember[] {
    return this.members.filter(({ node }) => node?.leadership.isLeader === false);
  }

  /** Cuts or restores the links between a member and the given others, in both directions. */
  setLinks(member: SimulatedMember, isUp: boolean, others = this.members): void {
    for (const { peerUrl } of others.filter((other) => other !== member)) {
      this.network.setLink(member.peerUrl, peerUrl, isUp);
      this.network.setLink(peerUrl, member.peerUrl, isUp);
    }
  }

  put({ node }: SimulatedMember, context: RequestContext = { isCancelled: false }): Promise<CallResult> {
    return this.#timed(must(node).propose({ put: { key: bytes("k") } }, undefined, context));
  }

  get({ node }: SimulatedMember, context: RequestContext = { isCancelled: false }): Promise<CallResult> {
    return this.#timed(must(node).linearizable(context));
  }

  /** Waits until all the calls have ended. */
  finish(calls: readonly Promise<CallResult>[]): Promise<CallResult[]> {
    return this.runToCompletion(Promise.all(calls));
  }

  async #timed(call: Promise<unknown>): Promise<CallResult> {
    const startMs = this.time.nowMs;
    const fault = await call.then(
      () => undefined,
      (error: unknown) => {
        if (error instanceof DomainError) return error.fault;
        throw error;
      },
    );
    return { fault, ms: this.time.nowMs - startMs };
  }
}
