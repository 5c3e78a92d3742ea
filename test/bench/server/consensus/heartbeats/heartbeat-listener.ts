import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { hexId } from "#/server/lib/base/ids.ts";
import { Cluster } from "#/server/lib/proto/gen/rpc_pb.js";
import { raftHeaders } from "#/server/consensus/transport/network-identity.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { raisePriority } from "#/test/support/processes/raise-priority.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { HeartbeatStats } from "./listener-process.ts";

/** No server listens at this URL. The learner never responds, so the leader sends it only heartbeats. */
const PEER_URL = "http://127.0.0.1:1";

/** A learner that only listens to its leader's heartbeats, in a separate process. */
export class HeartbeatListener {
  readonly #process: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#process = child;
  }

  static async join(leader: ClusterMember): Promise<HeartbeatListener> {
    const { header, member } = await waitUntil("a learner is added", () =>
      leader.client.call(Cluster.method.memberAdd, { peerURLs: [PEER_URL], isLearner: true }),
    );
    if (!header || !member) throw new Error("the MemberAdd response lacks its header or member");
    const { version } = await leader.client.status();
    const identity = { selfId: member.ID, clusterId: header.clusterId, etcdVersion: version, localPeerUrls: [] };
    const child = fork(join(import.meta.dirname, "listener-process.ts"), [
      `${leader.peerUrl}/raft/stream/message/${hexId(member.ID)}`,
      JSON.stringify({ ...raftHeaders(identity), "X-Raft-To": hexId(header.memberId) }),
    ]);
    await once(child, "message", { signal: AbortSignal.timeout(30_000) });
    if (child.pid !== undefined) raisePriority(child.pid);
    return new HeartbeatListener(child);
  }

  /** Returns the heartbeat statistics since the previous call. */
  async takeStats(): Promise<HeartbeatStats> {
    const response = once(this.#process, "message");
    this.#process.send("report");
    return ((await response) as [HeartbeatStats])[0];
  }

  stop(): void {
    this.#process.kill("SIGKILL");
  }
}
