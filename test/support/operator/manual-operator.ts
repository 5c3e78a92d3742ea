import { hexId } from "#/server/lib/base/ids.ts";
import { Cluster as ClusterService, type Member } from "#/server/lib/proto/gen/rpc_pb.js";
import { Membership, ReplaceResponse_Phase } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { details, type EtcdClient } from "../clients/etcd-client.ts";
import { PermitSigner, type PermitFields } from "./permit-signer.ts";
import type { Pod } from "./pod.ts";
import { waitUntil } from "../time/wait-until.ts";

const CHANGE_TIMEOUT_MS = 60_000;
const CALL_TIMEOUT_MS = 5000;

/**
 * Performs the operator's work on pods and permits one step at a time, so that a test can intervene between steps. A
 * permit is the operator's signed permission for a pod to start a member on its volume.
 */
export class ManualOperator {
  readonly signer = new PermitSigner();
  readonly clusterUid: string;
  /** Returns the pods to which this operator sends its requests. */
  readonly pods: () => readonly Pod[];
  #permitCount = 0;

  constructor(clusterUid: string, pods: () => readonly Pod[]) {
    this.clusterUid = clusterUid;
    this.pods = pods;
  }

  /** Builds the permit that bootstraps the cluster. `overrides` replaces any of its fields. */
  newPermit(pod: Pod, overrides: PermitFields = {}): PermitFields {
    return {
      clusterUid: this.clusterUid,
      podName: pod.name,
      podUid: pod.uid,
      mode: "New",
      initialCluster: [{ name: pod.name, peerUrls: [pod.server.peerUrl] }],
      token: this.clusterUid,
      issuedAt: new Date(Date.now() + this.#permitCount++).toISOString(),
      ...overrides,
    };
  }

  /**
   * Builds the permit with which a pod joins the cluster. The pod's member must already have been added as a learner.
   */
  async joinPermit(pod: Pod, memberId: bigint, overrides: PermitFields = {}): Promise<PermitFields> {
    const { header, members } = await this.#list();
    const others = members
      .filter(({ peerURLs }) => !peerURLs.includes(pod.server.peerUrl))
      .map(({ name, peerURLs }) => ({ name, peerUrls: peerURLs }));
    return this.newPermit(pod, {
      mode: "Join",
      memberId: hexId(memberId),
      etcdClusterId: hexId(header?.clusterId ?? 0n),
      initialCluster: [...others, { name: pod.name, peerUrls: [pod.server.peerUrl] }],
      ...overrides,
    });
  }

  /** Signs a permit and sends it to the pod. */
  offer(pod: Pod, permit: PermitFields): ReturnType<Pod["permit"]> {
    return pod.permit(this.signer.sign(permit));
  }

  async members(): Promise<readonly Member[]> {
    return (await this.#list()).members;
  }

  async addLearner(pod: Pod): Promise<bigint> {
    const { peerUrl } = pod.server;
    await this.callAnyPod(
      `a learner is added for ${pod.name}`,
      (client) =>
        client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl], isLearner: true }, CALL_TIMEOUT_MS),
      "Peer URLs already exists",
    );
    const learner = (await this.members()).find(({ peerURLs }) => peerURLs.includes(peerUrl));
    if (!learner) throw new Error(`the learner for ${pod.name} is not in the list`);
    return learner.ID;
  }

  async promote(memberId: bigint): Promise<void> {
    await this.callAnyPod(
      `${hexId(memberId)} is promoted`,
      (client) => client.call(ClusterService.method.memberPromote, { ID: memberId }, CALL_TIMEOUT_MS),
      "can only promote a learner member",
    );
  }

  async remove(memberId: bigint): Promise<void> {
    await this.callAnyPod(
      `${hexId(memberId)} is removed`,
      (client) => client.call(ClusterService.method.memberRemove, { ID: memberId }, CALL_TIMEOUT_MS),
      "member not found",
    );
  }

  /** Adds an empty pod's member as a learner, starts it with a permit, and promotes it. Returns its member ID. */
  async join(pod: Pod): Promise<bigint> {
    const memberId = await this.addLearner(pod);
    const { error } = await this.offer(pod, await this.joinPermit(pod, memberId));
    if (error !== "") throw new Error(`${pod.name} refused: ${error}`);
    await pod.reaches("Running");
    await this.promote(memberId);
    return memberId;
  }

  /**
   * Starts the replacement of the voter `replacedId`. Returns the ID of the new learner, which has the pod's peer URL.
   */
  async startReplace(pod: Pod, replacedId: bigint): Promise<bigint> {
    const { successor } = await this.#replace(pod, replacedId);
    if (!successor) throw new Error("the response has no successor");
    return successor.ID;
  }

  /** Completes a replacement. Afterward the learner is a voter and the old member is removed. */
  async finishReplace(pod: Pod, replacedId: bigint): Promise<void> {
    await waitUntil(
      `${pod.name} takes the place of ${hexId(replacedId)}`,
      async () => {
        const { phase } = await this.#replace(pod, replacedId);
        return phase === ReplaceResponse_Phase.REPLACED ? true : undefined;
      },
      { timeoutMs: CHANGE_TIMEOUT_MS },
    );
  }

  /** Sends a request to one running pod after another until it succeeds. */
  async callAnyPod<T>(
    description: string,
    request: (client: EtcdClient) => Promise<T>,
    alreadyDoneMessage?: string,
  ): Promise<T | undefined> {
    let attempt = 0;
    return waitUntil(
      description,
      async () => {
        const pods = this.pods();
        const pod = pods[attempt++ % pods.length];
        if (!pod) throw new Error("no pod is running");
        try {
          return { response: await request(pod.server.client) };
        } catch (error) {
          if (alreadyDoneMessage !== undefined && attempt > 1 && details(error).includes(alreadyDoneMessage))
            return { response: undefined };
          throw error;
        }
      },
      { timeoutMs: CHANGE_TIMEOUT_MS, everyMs: 100 },
    ).then(({ response }) => response);
  }

  async #list() {
    const response = await this.callAnyPod("the member list", (client) =>
      client.call(ClusterService.method.memberList, { linearizable: true }, CALL_TIMEOUT_MS),
    );
    if (!response) throw new Error("no pod returned the member list");
    return response;
  }

  async #replace(pod: Pod, replacedId: bigint) {
    const response = await this.callAnyPod(`${hexId(replacedId)} is replaced`, (client) =>
      client.call(Membership.method.replace, { memberId: replacedId, peerUrls: [pod.server.peerUrl] }, CALL_TIMEOUT_MS),
    );
    if (!response) throw new Error("no pod responded");
    return response;
  }
}
