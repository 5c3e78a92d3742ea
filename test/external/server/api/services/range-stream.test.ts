import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import { expect, test } from "vitest";
import { Auth, KV, type RangeResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

type Request = MessageInitShape<typeof KV.method.rangeStream.input>;

const keyRange = (key: string, rangeEnd: string): Request => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
const ALL_KEYS = keyRange("p/", "p0");
const KEY_COUNT = 30;

const REQUESTS: readonly Request[] = [
  ALL_KEYS,
  ...[1n, 10n, 11n, 29n, 30n, 31n, -1n].map((limit) => ({ ...ALL_KEYS, limit })),
  ...[-1n, 3n, 4n, 20n, 99n].map((revision) => ({ ...ALL_KEYS, revision })),
  { ...ALL_KEYS, countOnly: true, limit: 1n },
  { ...ALL_KEYS, keysOnly: true },
  { ...ALL_KEYS, serializable: true },
  { key: bytes("p/10") },
  { key: bytes("none") },
  keyRange("p/20", "\0"),
  keyRange("z", "a"),
];

/**
 * Returns the merged messages of a RangeStream, or its error. The messages are merged because the API does not specify
 * how a response is split.
 */
async function readMerged({ client }: ClusterMember, request: Request, headers = {}): Promise<string> {
  const chunks: RangeResponse[] = [];
  try {
    for await (const { rangeResponse } of client.stream(KV.method.rangeStream, request, headers))
      chunks.push(rangeResponse!);
  } catch (error) {
    const { code, details } = error as ServiceError;
    return `error ${String(code)} ${details}, after ${String(chunks.length)} messages`;
  }
  const { header, more, count } = chunks.at(-1)!;
  const keys = chunks.flatMap(({ kvs }) =>
    kvs.map((kv) => [Buffer.from(kv.key), kv.modRevision, kv.value.length].join()),
  );
  return [header?.revision, more, count, ...keys].join(" ");
}

/** Runs a scenario against Kvorum and against etcd 3.7, each in its own cluster with thirty keys. */
function runOnBothServers(scenario: (cluster: Cluster) => Promise<readonly string[]>): Promise<(readonly string[])[]> {
  return Promise.all(
    ["source-3.7", "etcd-3.7"].map(async (server) => {
      const cluster = await startCluster({ binary: serverBinary(server), size: 1, flags: ["--bcrypt-cost=4"] });
      for (let index = 0; index < KEY_COUNT; index++)
        await cluster.member(0).client.put(`p/${String(index + 10)}`, "x".repeat(100_000), 30_000);
      return scenario(cluster);
    }),
  );
}

test("RangeStream handles limits, revisions and range ends as etcd does", async () => {
  const [ours, theirs] = await runOnBothServers(async (cluster) => {
    await cluster.member(0).client.call(KV.method.compact, { revision: 4n });
    return Promise.all(REQUESTS.map((request) => readMerged(cluster.member(0), request)));
  });
  expect(ours).toEqual(theirs);
  expect(theirs?.filter((result) => result.startsWith("error"))).toHaveLength(2);
});

test("RangeStream checks permissions as etcd does, including a request that only two permissions together cover", async () => {
  const [ours, theirs] = await runOnBothServers(async (cluster) => {
    const member = cluster.member(0);
    const { client } = member;
    for (const name of ["root", "reader"]) {
      await client.call(Auth.method.userAdd, { name, password: name });
      await client.call(Auth.method.roleAdd, { name });
      await client.call(Auth.method.userGrantRole, { user: name, role: name });
    }
    for (const { key, rangeEnd } of [keyRange("p/", "p/20"), keyRange("p/20", "p0")])
      await client.call(Auth.method.roleGrantPermission, { name: "reader", perm: { key: key!, rangeEnd: rangeEnd! } });
    await client.call(Auth.method.authEnable, {});
    const { token } = await client.call(Auth.method.authenticate, { name: "reader", password: "reader" }, 30_000);
    const requests = [
      ALL_KEYS,
      keyRange("p/", "q"),
      { ...keyRange("p/", "q"), revision: 99n },
      { ...ALL_KEYS, minModRevision: 1n },
    ];
    const callers = [{}, { token: "abcdefgh.5" }, { token }];
    return Promise.all(callers.flatMap((headers) => requests.map((request) => readMerged(member, request, headers))));
  });
  expect(ours).toEqual(theirs);
  expect(theirs?.filter((result) => !result.startsWith("error"))).toHaveLength(1);
});

test("RangeStream responds as etcd does on a learner and on a member without a leader", async () => {
  const [ours, theirs] = await runOnBothServers(async (cluster) => {
    const driver = new MembershipDriver(cluster);
    const [first, second] = [cluster.member(0), await driver.addLearner()];
    const serializable = { ...ALL_KEYS, serializable: true };
    const learnerResults = [await readMerged(second, ALL_KEYS), await readMerged(second, serializable)];
    await driver.promote(second);
    await second.kill();
    await expect.poll(async () => (await first.client.status()).leader, { timeout: 30_000 }).toBe(0n);
    const leaderlessResults = [
      readMerged(first, serializable),
      readMerged(first, serializable, { hasleader: "true" }),
      readMerged(first, ALL_KEYS),
    ];
    return [...learnerResults, ...(await Promise.all(leaderlessResults))];
  });
  expect(ours).toEqual(theirs);
  expect(theirs?.filter((result) => result.startsWith("error"))).toHaveLength(4);
});
