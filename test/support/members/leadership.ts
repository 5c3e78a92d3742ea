import { must } from "#/server/lib/base/assert.ts";
import { Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "../clients/etcd-client.ts";
import { waitUntil } from "../time/wait-until.ts";
import type { ClusterMember } from "./cluster.ts";

const PROBE_TIMEOUT_MS = 500;

/** Waits until the members agree on a leader among them, and each serves a linearizable read. Returns the leader. */
export function agreedLeader(members: readonly ClusterMember[], timeoutMs?: number): Promise<ClusterMember> {
  const findLeader = async (): Promise<ClusterMember | undefined> => {
    const statuses = await Promise.all(members.map(({ client }) => client.status(PROBE_TIMEOUT_MS)));
    const leader = members[statuses.findIndex((status) => status.leader === status.header?.memberId)];
    if (leader === undefined || new Set(statuses.map((status) => status.leader)).size > 1) return undefined;
    await Promise.all(members.map(({ client }) => client.range({ key: bytes("health") }, PROBE_TIMEOUT_MS)));
    return leader;
  };
  const names = members.map(({ name }) => name).join(", ");
  return waitUntil(`${names} agree on a leader and serve reads`, findLeader, { timeoutMs });
}

/** Asks the leader to transfer leadership to another member, and resolves when it has. */
export async function transferLeadership(leader: ClusterMember, target: ClusterMember): Promise<void> {
  const targetID = must((await target.client.status()).header).memberId;
  await leader.client.call(Maintenance.method.moveLeader, { targetID }, 10_000);
}

/** Transfers leadership to a member unless it leads already, and waits until all members agree on the leader. */
export async function makeLeader(members: readonly ClusterMember[], target: ClusterMember): Promise<void> {
  const previous = await agreedLeader(members);
  if (previous !== target) await transferLeadership(previous, target);
  const leader = await agreedLeader(members);
  if (leader !== target) throw new Error(`${leader.name} leads after a transfer to ${target.name}`);
}
