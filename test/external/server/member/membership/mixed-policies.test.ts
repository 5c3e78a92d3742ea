import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, details } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { metricByLabel, PolicyVolume } from "#/test/support/kubernetes/policy-volume.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";

test("members with different policies and an etcd member keep equal hashes", async () => {
  const binary = serverBinary("source");
  const cluster = await createCluster({ binary, size: 2, flags: ["--strict-reconfig-check=false"] });
  const policies = [{ limits: [{ eachUnder: "/", keys: 3 }] }, { limits: [{ prefix: "/a/", bytes: 200 }] }];
  for (const [index, policy] of policies.entries())
    cluster.member(index).start(`--policy-file=${new PolicyVolume(tempFolder(), policy).path}`);
  await cluster.start();
  await new MembershipDriver(cluster).add({ isLearner: false, binary: serverBinary("etcd") });

  const random = seededRandom(TEST_SEED);
  const refusing = new Set<string>();
  for (let i = 0; i < 300; i++) {
    const { name, client } = cluster.member(random.below(3));
    const key = `/${"ab"[random.below(2)] ?? ""}/${String(random.below(20))}`;
    if (random.below(4) === 0) await client.call(KV.method.deleteRange, { key: bytes(key) }, 20_000);
    else
      await client.put(key, "v".repeat(random.below(50)), 20_000).catch((error: unknown) => {
        expect(details(error)).toContain("quota exceeded");
        refusing.add(name);
      });
  }
  expect([...refusing].toSorted()).toEqual(["m0", "m1"]);
  expect(await hashAgreement(cluster.members)).toMatchObject({ isEqual: true });
  const { count } = await cluster
    .member(2)
    .client.range({ key: bytes("/a/"), rangeEnd: bytes("/a0"), countOnly: true });
  for (const member of cluster.members.slice(0, 2))
    expect(await metricByLabel(member, "kvorum_tenant_keys", "prefix")).toMatchObject({ "/a/": Number(count) });
});
