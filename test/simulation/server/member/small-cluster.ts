import { expect } from "vitest";
import { writeAs } from "#/server/api/services/write.ts";
import { must } from "#/server/lib/base/assert.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { NodeConfig } from "#/server/member/assembly/node-options.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { randomCircumstances, type Circumstances } from "./circumstances.ts";
import { SimulatedMember, type MemberWorld } from "./simulated-member.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { VirtualTime } from "./virtual-time.ts";

/** A simulated cluster without random faults, which a test drives step by step. */
export class SmallCluster {
  readonly members: SimulatedMember[];
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly #world: MemberWorld;
  #failure: unknown;

  constructor(
    size: number,
    random: Random,
    config: Partial<NodeConfig> = {},
    circumstances: Partial<Circumstances> = {},
    observers: Partial<Pick<MemberWorld, "onCommitted" | "onLog" | "freeBytes">> = {},
  ) {
    const time = this.time;
    this.network = new SimulatedNetwork(time, random);
    const world = {
      time,
      random,
      network: this.network,
      planted: {},
      circumstances: {
        ...randomCircumstances(random),
        flippedGate: undefined,
        snapshotCount: 10_000,
        earlyCommitPercent: 100,
        walSegmentBytes: 1 << 20,
        snapshotBytes: 0,
        ...circumstances,
      },
      config,
      onLog: () => undefined,
      onStarted: () => undefined,
      onFatal: (_: unknown, error: unknown) => (this.#failure ??= error),
      ...observers,
    };
    this.#world = world;
    const initialMembers = Array.from({ length: size }, (_, n) => ({ name: `m${n}`, peerUrls: [`http://m${n}:2380`] }));
    this.members = initialMembers.map(
      ({ name, peerUrls }) =>
        new SimulatedMember({ name, peerUrl: peerUrls[0]!, world, cluster: () => initialMembers, clusterState: "new" }),
    );
  }

  /** Starts a machine with an empty disk for a member that has been added. */
  join(name: string, config = this.#world.config): SimulatedMember {
    const peerUrl = `http://${name}:2380`;
    const all = [...this.members, { name, peerUrl }].map((each) => ({ name: each.name, peerUrls: [each.peerUrl] }));
    const member = new SimulatedMember({
      name,
      peerUrl,
      world: { ...this.#world, config },
      cluster: () => all,
      clusterState: "existing",
    });
    member.start();
    return member;
  }

  node(index = 0): Node {
    return must(this.members[index]?.node);
  }

  advance(ms: number): Promise<void> {
    return this.time.run(this.time.nowMs + ms, () => {
      if (this.#failure !== undefined) throw this.#failure;
    });
  }

  async advanceUntil(isDone: () => boolean): Promise<void> {
    for (let ms = 0; !isDone(); ms += 2) {
      expect(ms).toBeLessThan(60_000);
      await this.advance(2);
    }
  }

  async runToCompletion<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.advanceUntil(() => isSettled);
    return work;
  }

  async start(): Promise<void> {
    for (const member of this.members) member.start();
    await this.advanceUntil(() => this.members.every(({ node }) => (node?.raftStatus.leader ?? 0n) !== 0n));
  }

  /**
   * Makes a client write. Resolves with the error's fault code if the write fails, and with undefined if it succeeds.
   */
  async write(command: Command, index = 0): Promise<string | undefined> {
    try {
      await this.runToCompletion(writeAs(this.node(index), undefined, INTERNAL_CONTEXT, command));
      return undefined;
    } catch (error) {
      if (error instanceof DomainError) return error.fault;
      throw error;
    }
  }
}
