import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { rmSync } from "node:fs";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { must } from "#/server/lib/base/assert.ts";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { send } from "./http-events.ts";
import type { SecuredCluster } from "./secured-cluster.ts";
import { PATIENT } from "./soak-part.ts";

/** Replaces the certificate, the revocation list and the policy, and waits until each member uses the new files. */
export async function reloadFiles(secured: SecuredCluster, round: number): Promise<void> {
  const { certificate, checksum } = await secured.renewFiles(round);
  for (const { name, clientUrl } of secured.cluster.members) {
    const hasReloaded = async (): Promise<true> => {
      const response = await send(`${clientUrl}/metrics`, secured.anonymous);
      const { fingerprint256 } = (response.socket as TLSSocket).getPeerCertificate();
      assert.ok((await text(response)).includes(checksum), "the policy is the new one");
      assert.equal(fingerprint256, new X509Certificate(certificate).fingerprint256);
      return true;
    };
    await waitUntil(`${name} reloads its files`, hasReloaded, { everyMs: 500 });
  }
}

/** Transfers leadership to the next member. */
export async function rotateLeader({ members }: Cluster): Promise<void> {
  const leader = await agreedLeader(members);
  await makeLeader(members, must(members[(members.indexOf(leader) + 1) % members.length]));
}

/** Pauses the leader until the others have elected a new one. */
export async function pauseLeader({ members }: Cluster): Promise<void> {
  const leader = await agreedLeader(members);
  leader.signal("SIGSTOP");
  try {
    await agreedLeader(members.filter((member) => member !== leader));
  } finally {
    leader.signal("SIGCONT");
  }
  await agreedLeader(members);
}

/** Adds a learner that never starts, changes its URL and removes it. */
export async function addAbsentLearner({ members }: Cluster): Promise<void> {
  const { client } = await agreedLeader(members);
  const { memberAdd, memberUpdate, memberRemove } = ClusterService.method;
  const [first = "", second = ""] = (await freePorts(2)).map((port) => `https://127.0.0.1:${String(port)}`);
  // As in etcd, the leader refuses a new member until its peers have been connected for five seconds.
  const added = await waitUntil("the leader accepts a learner", () =>
    client.call(memberAdd, { peerURLs: [first], isLearner: true }, PATIENT.timeoutMs),
  );
  const { ID } = must(added.member);
  await client.call(memberUpdate, { ID, peerURLs: [second] }, PATIENT.timeoutMs);
  await client.call(memberRemove, { ID }, PATIENT.timeoutMs);
}

/** Adds a member, which gets a snapshot, becomes a voter and is removed again. */
export async function addPassingVoter(cluster: Cluster): Promise<void> {
  const driver = new MembershipDriver(cluster);
  const member = await driver.addLearner();
  await driver.promote(member);
  await driver.remove(member);
  await member.kill();
  member.client.close();
  rmSync(member.folder, { recursive: true });
}
