import type { NodeId } from "../../../lib/base/ids.ts";
import type { Member } from "../../../state/cluster/member.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { PeerCalls, PeerVersion } from "../../../lib/ports/network.ts";

const PEER_TIMEOUT_MS = 1000;

export interface PeerVersionsOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly calls: PeerCalls;
}

/** Asks the other members for their versions, and tells from the responses which membership changes they can apply. */
export class PeerVersions {
  readonly #options: PeerVersionsOptions;
  /**
   * Whether each member is a Kvorum member, according to its last response. A member may have gone back to etcd since,
   * so this only chooses the kind of a change. Raft and the transport keep joint changes from an etcd.
   */
  readonly #kvorumMembers = new Map<NodeId, boolean>();

  constructor(options: PeerVersionsOptions) {
    this.#options = options;
  }

  /** Returns the version of each of these members, or undefined for one that does not respond. */
  fetch(peers = this.#peers()): Promise<readonly (PeerVersion | undefined)[]> {
    const { calls } = this.#options;
    return Promise.all(
      peers.map(async (member) => {
        try {
          const version = await calls.version(member.peerUrls, PEER_TIMEOUT_MS);
          this.#kvorumMembers.set(member.id, version.kvorum !== undefined);
          return version;
        } catch {
          return undefined;
        }
      }),
    );
  }

  /**
   * Checks whether every member accepts ConfChangeV2, which only Kvorum members do. For an unreachable member, its last
   * response is used. With `mustRespond`, every member that has started must respond now.
   */
  async allAreKvorum(mustRespond = false): Promise<boolean> {
    const { selfId, replica } = this.#options;
    // A standby runs Kvorum, and its silence must not delay a repair of the voters.
    const peers = this.#peers().filter(({ isStandby }) => !isStandby);
    const responses = await this.fetch(peers);
    if (mustRespond && peers.some(({ name }, index) => name !== "" && !responses[index])) return false;
    return replica.machine.membership.members.every(
      // A member that has not started (and so has no name) applies no entries yet. A member that has started but never
      // responded may run etcd.
      (member) =>
        member.id === selfId || member.isStandby === true || (this.#kvorumMembers.get(member.id) ?? member.name === ""),
    );
  }

  /**
   * Checks whether a joint change can swap these members. A dead member may never have responded to this process, and
   * must still be replaceable. So it is enough if no member is known to run etcd, and Kvorum members are a majority
   * before and after the swap. If the silent member returns as an etcd, it gets a snapshot in place of the change.
   */
  async canSwap(successor: NodeId, replaced: NodeId): Promise<boolean> {
    if (await this.allAreKvorum()) return true;
    const { members } = this.#options.replica.machine.membership;
    const isKvorum = (id: NodeId): boolean | undefined => id === this.#options.selfId || this.#kvorumMembers.get(id);
    if (members.some(({ id }) => isKvorum(id) === false)) return false;
    const before = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const after = before.map((id) => (id === replaced ? successor : id));
    return [before, after].every((voters) => voters.filter(isKvorum).length > voters.length / 2);
  }

  /**
   * Checks whether a learner may have the peer URL of the voter that it replaces. An etcd never gets that entry, so only
   * the replaced voter may be one, and only if the other voters can commit without it.
   */
  async canShareUrl(replaced: NodeId): Promise<boolean> {
    const peers = this.#peers().filter(({ id, isStandby }) => id !== replaced && !isStandby);
    const responses = await this.fetch(peers);
    if (peers.some(({ id }) => this.#kvorumMembers.get(id) === false)) return false;
    if (this.#kvorumMembers.get(replaced) !== false) return true;
    const voters = this.#options.replica.machine.membership.members.filter(({ isLearner }) => !isLearner);
    return 1 + peers.filter(({ isLearner }, index) => !isLearner && responses[index]).length > voters.length / 2;
  }

  #peers(): readonly Member[] {
    const { selfId, replica } = this.#options;
    return replica.machine.membership.members.filter(({ id }) => id !== selfId);
  }
}
