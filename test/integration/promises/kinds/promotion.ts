import { join } from "node:path";
import { expect } from "vitest";
import { Cluster } from "#/server/lib/proto/gen/rpc_pb.js";
import { withFileLock } from "#/tools/kubernetes/file-lock.ts";
import { copyOf } from "#/test/support/members/member-site.ts";
import { Pod } from "#/test/support/operator/pod.ts";
import { lostPrimary, volumeEntries } from "#/test/integration/server/member/standby/lost-primary.ts";
import { BUMP, localKeys, Site } from "#/test/integration/server/member/standby/sites.ts";
import { HERE, type SampleKind } from "../sample.ts";

/**
 * A promoted member's IDs derive from its peer URL, so the pod must have the same port in every run. `freePorts` never
 * returns this one, and a lock keeps two tests from using it at once.
 */
const PEER_PORT = 20_999;

/**
 * The volume of a standby's member that was killed after it had prepared its promotion. The next pod reports and starts
 * the promotion, or removes it if the standby resumes.
 */
export const promotion: SampleKind = {
  async write(root) {
    const { standby, keys, identity, revision } = await lostPrimary(programOf(root), HERE, releasePort);
    const site = new Site("west-2", [], programOf(root));
    const prepared = { state: "Prepared", revision: revision + BUMP };
    await runOnPeerPort(site, standby, async (pod) => expect(await site.promote(pod)).toEqual(prepared));
    return { keys: plainKeys(keys), memberId: identity.memberId, prepared };
  },
  async check(root, { keys, memberId, prepared }) {
    copyOf("x-2", "x-2-copy");
    const site = new Site("west-2", [], programOf(root), HERE);
    await runOnPeerPort(site, await Pod.create(site.cluster, "x-2", "first"), async (pod) => {
      expect(await pod.identity()).toMatchObject({ promotion: prepared });
      await site.permitRestore(pod);
      expect(plainKeys(await localKeys(pod))).toEqual(keys);
      expect((await pod.server.client.put("new", "write")).header?.revision).toBe(BigInt(prepared.revision + 1));
    });

    copyOf("x-2-copy", "x-2");
    const resumed = await new Site("west", [], programOf(root), HERE).startPod("x-2");
    expect(await resumed.reaches("Running")).toMatchObject({ memberId });
    expect(volumeEntries(resumed)).toEqual(["lock", "member", "owner.json"]);
  },
};

/** Starts a pod of the site on another pod's volume and on `PEER_PORT`, and kills it afterward. */
function runOnPeerPort(site: Site, volume: Pod, use: (pod: Pod) => Promise<void>): Promise<void> {
  return withFileLock(`port-${String(PEER_PORT)}`, async () => {
    const pod = site.takeVolume(volume, { peerPort: PEER_PORT });
    try {
      await use(await pod.start());
    } finally {
      await pod.server.kill();
    }
  });
}

/** The resumed standby dials its primary's stored peer URL, whose port could by then belong to another process. */
async function releasePort(primary: Pod, standby: Pod): Promise<void> {
  const { client } = primary.server;
  const update = { ID: (await client.status()).header?.memberId, peerURLs: ["unix://lost-primary:0"] };
  await client.call(Cluster.method.memberUpdate, update);
  const storedUrls = async () =>
    (await standby.server.client.call(Cluster.method.memberList, {})).members.map(({ peerURLs }) => peerURLs);
  await expect.poll(storedUrls).toContainEqual(update.peerURLs);
}

function programOf(root: string): string {
  return join(root, "dist/bin/kvorum");
}

function plainKeys(keys: Awaited<ReturnType<typeof localKeys>>) {
  return keys.map((key) => ({ ...key, revisions: key.revisions.map(String), lease: String(key.lease) }));
}
