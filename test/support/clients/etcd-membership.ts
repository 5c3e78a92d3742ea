import type { Member } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { Membership, ReplaceResponse_Phase } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import type { Cluster, ClusterMember } from "../members/cluster.ts";
import { details, type EtcdClient } from "./etcd-client.ts";
import type { ServerBinary } from "../members/server-binary.ts";
import { waitUntil } from "../time/wait-until.ts";

const CHANGE_TIMEOUT_MS = 60_000;
/** After this timeout, a call is retried on another member. */
const CALL_TIMEOUT_MS = 5000;

/**
 * Changes the membership of a running cluster. It retries each change on one endpoint after another until it succeeds.
 */
export class MembershipDriver {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Lists the members with a linearizable read, which reflects every acknowledged change. Needs a quorum. */
  async list(): Promise<readonly Member[]> {
    const { members } = await this.#callAnyMember("the member list", (client) =>
      client.call(ClusterService.method.memberList, { linearizable: true }, CALL_TIMEOUT_MS),
    );
    return members;
  }

  /** Returns one member's local view of the member list. That member may be behind, or may have been removed. */
  #listSerializable(): Promise<readonly Member[]> {
    return this.#callAnyMember("the member list", async (client) => (await client.members(1000)).members);
  }

  async idOf(member: ClusterMember): Promise<bigint> {
    const found = (await this.#listSerializable()).find(({ peerURLs }) => peerURLs.includes(member.peerUrl));
    if (!found) throw new Error(`${member.name} is not in the cluster`);
    return found.ID;
  }

  /** Adds a learner and starts it. */
  addLearner(): Promise<ClusterMember> {
    return this.add({ isLearner: true });
  }

  /** Adds a member and starts it, with the cluster's binary unless another one is named. */
  async add({
    isLearner,
    binary,
  }: {
    readonly isLearner: boolean;
    readonly binary?: ServerBinary;
  }): Promise<ClusterMember> {
    const member = await this.#cluster.add(
      async (peerUrl) => {
        await this.#callAnyMember(
          "a member is added",
          (client) => client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl], isLearner }, CALL_TIMEOUT_MS),
          "Peer URLs already exists",
        );
        await this.#waitUntilListed(peerUrl);
        return this.#otherMembers(peerUrl);
      },
      { binary },
    );
    member.start();
    await member.ready();
    return member;
  }

  /**
   * Promotes a learner as soon as it has caught up. Resolves when the learner has applied its promotion, because it
   * rejects most calls until then.
   */
  async promote(learner: ClusterMember): Promise<void> {
    const id = await this.idOf(learner);
    await this.#callAnyMember(
      `${learner.name} is promoted`,
      (client) => client.call(ClusterService.method.memberPromote, { ID: id }, CALL_TIMEOUT_MS),
      "can only promote a learner member",
    );
    await waitUntil(
      `${learner.name} has applied its promotion`,
      async () => ((await learner.client.status(CALL_TIMEOUT_MS)).isLearner ? undefined : true),
      { timeoutMs: CHANGE_TIMEOUT_MS },
    );
  }

  /** Removes a member. Its process exits on its own. */
  async remove(member: ClusterMember): Promise<void> {
    const id = await this.idOf(member);
    await this.#callAnyMember(
      `${member.name} is removed`,
      (client) => client.call(ClusterService.method.memberRemove, { ID: id }, CALL_TIMEOUT_MS),
      "member not found",
    );
    this.#cluster.forget(member);
  }

  /**
   * Replaces a voter with a new member through kvorum.v1.Membership. With `isSameUrl`, the new member reuses the
   * voter's peer URL.
   */
  async replace(member: ClusterMember, isSameUrl = false): Promise<ClusterMember> {
    const memberId = await this.idOf(member);
    const replace = (peerUrl: string) =>
      this.#callAnyMember(`${member.name} is replaced`, (client) =>
        client.call(Membership.method.replace, { memberId, peerUrls: [peerUrl] }, CALL_TIMEOUT_MS),
      );
    const successor = await this.#cluster.add(
      async (peerUrl) => {
        await replace(peerUrl);
        return this.#otherMembers(peerUrl);
      },
      { dead: isSameUrl ? member : undefined },
    );
    successor.start();
    await waitUntil(
      `${successor.name} takes the place of ${member.name}`,
      async () => {
        const members = await this.#listSerializable();
        const isDone = !members.some(({ ID }) => ID === memberId);
        if (isDone) return true;
        // The response may be lost if the replaced member is the leader. The member list then shows the result on the
        // next attempt.
        const results = await Promise.allSettled(
          this.#cluster.members.map(({ client }) =>
            client.call(Membership.method.replace, { memberId, peerUrls: [successor.peerUrl] }, CALL_TIMEOUT_MS),
          ),
        );
        const isReplaced = results.some(
          (result) => result.status === "fulfilled" && result.value.phase === ReplaceResponse_Phase.REPLACED,
        );
        return isReplaced ? true : undefined;
      },
      { timeoutMs: CHANGE_TIMEOUT_MS },
    );
    await successor.ready();
    this.#cluster.forget(member);
    return successor;
  }

  /**
   * Waits until every running voter lists the new member. At startup, the new member requests the member list from one
   * arbitrary voter, and exits if it is not in that list.
   */
  async #waitUntilListed(peerUrl: string): Promise<void> {
    for (const voter of this.#cluster.members) {
      await waitUntil(
        `${voter.name} lists ${peerUrl}`,
        async () => {
          if (!voter.isRunning || (await voter.client.status(CALL_TIMEOUT_MS)).isLearner) return true;
          const { members } = await voter.client.members(CALL_TIMEOUT_MS);
          return members.find(({ peerURLs }) => peerURLs.includes(peerUrl));
        },
        { timeoutMs: CHANGE_TIMEOUT_MS },
      );
    }
  }

  /** Returns the names and peer URLs of all other members, for `--initial-cluster`. */
  async #otherMembers(peerUrl: string): Promise<readonly { readonly name: string; readonly peerUrl: string }[]> {
    const members = await this.#listSerializable();
    return members
      .flatMap((member) => member.peerURLs.map((url) => ({ name: member.name, peerUrl: url })))
      .filter((member) => member.peerUrl !== peerUrl);
  }

  async #callAnyMember<T>(
    description: string,
    request: (client: EtcdClient) => Promise<T>,
    alreadyDoneMessage?: string,
  ): Promise<T> {
    let attempt = 0;
    return waitUntil(
      description,
      async () => {
        const { members } = this.#cluster;
        const member = members[attempt++ % members.length];
        if (!member) throw new Error("the cluster has no members");
        try {
          return await request(member.client);
        } catch (error) {
          // An earlier attempt succeeded, but its response was lost.
          if (alreadyDoneMessage !== undefined && attempt > 1 && details(error).includes(alreadyDoneMessage))
            return (await this.#listSerializable()) as T;
          throw error;
        }
      },
      { timeoutMs: CHANGE_TIMEOUT_MS, everyMs: 100 },
    );
  }
}
