import { describe, expect, test } from "vitest";
import { Cluster as Members } from "#/server/lib/proto/gen/rpc_pb.js";
import { ensureReleaseBuilt, BUILD_TIMEOUT_MS, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { EtcdctlWatch } from "#/test/support/clients/etcdctl-watch.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import {
  enableAuthentication,
  refusedTokens,
  TOKEN_KINDS,
  tokenFlags,
  type TokenKind,
} from "#/test/support/members/authentication.ts";
import type { Cluster } from "#/test/support/members/cluster.ts";
import { makeLeader } from "#/test/support/members/leadership.ts";
import { serverBinary, type ServerBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

/** A login races with the other members' logs, so one success proves little. */
const LOGINS = 50;

async function startWithAuth(binaries: readonly ServerBinary[], tokens: TokenKind): Promise<Cluster> {
  const cluster = await startCluster({
    binary: binaries.at(-1)!,
    firstBinaries: binaries,
    size: binaries.length,
    flags: [...tokenFlags(tokens, tempFolder()), "--strict-reconfig-check=false"],
  });
  await enableAuthentication(cluster.members);
  return cluster;
}

describe.each([
  ["etcd", "source"],
  ["etcd-3.7", "source-3.7"],
])("beside %s", (etcd, kvorum) => {
  const binaries = () => [serverBinary(etcd), serverBinary(kvorum)];

  test.each(TOKEN_KINDS)("each member accepts the other's %s tokens at once, whichever leads", async (tokens) => {
    const { members, endpoints } = await startWithAuth(binaries(), tokens);
    for (const leader of members) {
      await makeLeader(members, leader);
      for (let login = 0; login < LOGINS; login++) expect(await refusedTokens(members)).toEqual([]);
    }
    await members[0]!.client.put("key", "value");
    // The Go client logs in at one endpoint, and opens its stream at the next.
    for (let run = 0; run < 6; run++) {
      using watch = new EtcdctlWatch(endpoints, "root:secret", ["key --rev=1"]);
      await expect.poll(() => [...watch.keys, ...watch.cancellations]).toEqual(["key"]);
    }
  });

  test.each(TOKEN_KINDS)("a follower of either kind forwards a promotion with a %s token", async (tokens) => {
    const cluster = await startWithAuth(binaries(), tokens);
    for (const [leader, follower] of [
      [cluster.member(0), cluster.member(1)],
      [cluster.member(1), cluster.member(0)],
    ] as const) {
      await makeLeader([leader, follower], leader);
      let ID = 0n;
      const learner = await cluster.add(async (peerUrl) => {
        const request = { peerURLs: [peerUrl], isLearner: true };
        ID = (await follower.client.call(Members.method.memberAdd, request)).member!.ID;
        return cluster.members;
      });
      const promote = () => follower.client.call(Members.method.memberPromote, { ID }).then(() => "promoted", details);
      expect(await promote()).toContain("can only promote a learner member which is in sync");
      learner.start();
      await learner.ready();
      await expect.poll(promote).toBe("promoted");
    }
  });
});

test(
  "etcd and the last release both accept a simple token of this release, which accepts theirs",
  async () => {
    await ensureReleaseBuilt(LAST_RELEASE);
    const release = serverBinary(`${releaseFolder(LAST_RELEASE)}/dist/bin/etcd`);
    const { members } = await startWithAuth([serverBinary("etcd-3.7"), release, serverBinary("source-3.7")], "simple");
    const current = members.slice(2);
    for (let login = 0; login < LOGINS; login++)
      expect([...(await refusedTokens(members, current)), ...(await refusedTokens(current, members))]).toEqual([]);
  },
  BUILD_TIMEOUT_MS,
);
