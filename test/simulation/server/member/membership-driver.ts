import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import type { Member } from "#/server/state/cluster/member.ts";
import type { InitialMember } from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import type { MemberListChecker } from "./member-list-checker.ts";
import type { SimulatedMember } from "./simulated-member.ts";
import type { VirtualTime } from "./virtual-time.ts";
import type { SimulatedNetwork } from "./simulated-network.ts";

const MAX_STEP_DELAY_MS = 3000;
const STEP_TIMEOUT_MS = 12_000;
const MAX_MEMBERS = 5;
const MIN_VOTERS = 2;

export interface MembershipDriverOptions {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly members: () => readonly SimulatedMember[];
  readonly network: SimulatedNetwork;
  readonly standbyMembers: number;
  readonly lists: MemberListChecker;
  /** Starts a new machine with an empty disk. */
  readonly addMachine: (peerUrl: string, cluster: () => readonly InitialMember[]) => void;
}

/**
 * Acts as an administrator that adds, promotes, replaces and removes members, and provisions a machine for each new
 * member.
 */
export class MembershipDriver {
  protected readonly options: MembershipDriverOptions;
  protected isStopped = false;
  #urlCount = 0;
  readonly counts: Record<string, number> = {};
  readonly faults: Record<string, number> = {};
  unexpectedError: unknown;

  constructor(options: MembershipDriverOptions) {
    this.options = options;
    this.#scheduleNextStep();
  }

  stop(): void {
    this.isStopped = true;
  }

  #scheduleNextStep(): void {
    const { time, random } = this.options;
    time.after(500 + random.below(MAX_STEP_DELAY_MS), () => {
      if (this.isStopped) return;
      const nodes = this.options
        .members()
        .flatMap(({ node }) => (node && node.members.list().length > 0 ? [node] : []));
      const leader = nodes.find(({ leadership }) => leadership.isLeader);
      const node = random.below(3) > 0 ? leader : nodes[random.below(nodes.length)];
      const step = node ? this.step(node) : Promise.resolve();
      Promise.race([step, time.sleep(STEP_TIMEOUT_MS)]).then(
        () => {
          this.#scheduleNextStep();
        },
        (error: unknown) => {
          if (error instanceof DomainError) this.faults[error.fault] = (this.faults[error.fault] ?? 0) + 1;
          else this.unexpectedError ??= error;
          this.#scheduleNextStep();
        },
      );
    });
  }

  protected async step(node: Node): Promise<void> {
    const { random, lists } = this.options;
    const list = node.members.list();
    const learner = list.find(({ isLearner }) => isLearner);
    const voters = list.filter(({ isLearner }) => !isLearner);
    const roll = random.below(10);
    if (learner?.replaces !== undefined && roll < 8) return this.#replace(node, learner.replaces);
    if (learner && roll < 7) {
      return this.#runAndCount("promote", async () => {
        await node.members.promote(learner.id, INTERNAL_CONTEXT);
        lists.recordPromoted(learner.id);
      });
    }
    if (learner && roll < 8) return this.#remove("remove learner", node, learner.id);
    if (!learner && roll < 4 && list.length < MAX_MEMBERS) {
      return this.#runAndCount("add", async () => {
        lists.recordAdded((await node.members.add([this.#newPeerUrl()], random.below(4) > 0, INTERNAL_CONTEXT)).id);
      });
    }
    if (voters.length > MIN_VOTERS && roll < 7) {
      const target = random.below(2) === 0 ? node.selfId : voters[random.below(voters.length)]?.id;
      if (target !== undefined) return this.#remove("remove", node, target);
    }
    const replaced = voters[random.below(voters.length)];
    if (!learner && replaced && node.leadership.isLeader) return this.#replace(node, replaced.id);
  }

  #remove(kind: string, node: Node, id: Member["id"]): Promise<void> {
    const { lists } = this.options;
    lists.recordRemovalRequest(id);
    return this.#runAndCount(kind, async () => {
      await node.members.remove(id, INTERNAL_CONTEXT);
      lists.recordRemoved(id);
    });
  }

  #replace(node: Node, id: Member["id"]): Promise<void> {
    const { lists } = this.options;
    lists.recordRemovalRequest(id);
    return this.#runAndCount("replace", async () => {
      const { phase, successor } = await node.members.replace(id, [this.#newPeerUrl()], INTERNAL_CONTEXT);
      lists.recordAdded(successor.id);
      if (phase !== "replaced") return;
      lists.recordRemoved(id);
      this.#incrementCount("replaced");
    });
  }

  async #runAndCount(kind: string, step: () => Promise<unknown>): Promise<void> {
    await step();
    this.#incrementCount(kind);
  }

  #incrementCount(kind: string): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + 1;
  }

  /** Starts a machine for each new member that has none, even if the request that added the member got no response. */
  provisionMachines(): void {
    const { members, addMachine } = this.options;
    for (const { peerUrls, name } of this.#currentMembers()) {
      const [url] = peerUrls;
      if (url === undefined || name !== "" || members().some(({ peerUrl }) => peerUrl === url)) continue;
      addMachine(url, () => this.#initialCluster(url));
    }
  }

  /** Returns the `--initial-cluster` value for a joining member: all existing members and the member itself. */
  #initialCluster(selfUrl: string): readonly InitialMember[] {
    const urls = this.#currentMembers().map(({ peerUrls }) => peerUrls[0] ?? "");
    return [...new Set([...urls, selfUrl])].map((url) => ({ name: memberNameFromUrl(url), peerUrls: [url] }));
  }

  /** Returns the member list of the running member with the highest applied index. */
  #currentMembers(): readonly Member[] {
    const [mostRecent] = this.options
      .members()
      .flatMap(({ node }) => (node ? [node] : []))
      .toSorted((a, b) => b.raftStatus.appliedIndex - a.raftStatus.appliedIndex);
    return mostRecent?.members.list() ?? [];
  }

  #newPeerUrl(): string {
    return `http://n${String(++this.#urlCount)}:2380`;
  }
}

/** Returns the member name for a peer URL, for example `n3` for `http://n3:2380`. */
export function memberNameFromUrl(peerUrl: string): string {
  return new URL(peerUrl).hostname;
}
