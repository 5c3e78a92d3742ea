import { createServer } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { memberHealth } from "#/operator/etcd/member-health.ts";
import { Client } from "#/server/client/client.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { fakeEtcd, type FakeHandlers } from "#/test/support/operator/fake-etcd.ts";

const status = {
  header: { clusterId: 0xc1n, memberId: 0xa0n, revision: 41n, raftTerm: 3n },
  version: "3.6.16",
  dbSize: 4096n,
  dbSizeInUse: 2048n,
  leader: 0xa0n,
  raftIndex: 77n,
  raftTerm: 3n,
  errors: [] as string[],
  isLearner: false,
};

async function startVersionServer(body: string): Promise<string> {
  const server = createServer((_request, response) => response.end(body));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    server.close();
  });
  const address = server.address();
  return `http://127.0.0.1:${String(typeof address === "object" ? address?.port : 0)}`;
}

async function checkHealth(handlers: FakeHandlers, peerUrl?: string) {
  const fake = await fakeEtcd(handlers);
  const client = new Client({ endpoints: [fake.endpoint] });
  onTestFinished(() => client.close());
  const url = peerUrl ?? (await startVersionServer('{"etcdserver":"3.6.16","kvorum":"0.1.0"}'));
  return memberHealth({ client, peerUrl: url });
}

function refuse(code: Code, message: string): () => never {
  return () => {
    throw new RpcError(code, message);
  };
}

test("reports a healthy leader with all its status fields", async () => {
  expect(await checkHealth({ maintenance: { status: () => status }, kv: { range: () => ({}) } })).toEqual({
    kind: "Running",
    memberId: "a0",
    clusterId: "c1",
    isLearner: false,
    isLeader: true,
    healthy: true,
    version: "0.1.0",
    etcdVersion: "3.6.16",
    dbSize: 4096,
    dbSizeInUse: 2048,
    raftTerm: 3,
    raftIndex: 77,
    revision: 41,
    errors: [],
  });
});

test("reports a follower whose linearizable read fails as running but unhealthy, with the error", async () => {
  const health = await checkHealth({
    maintenance: { status: () => ({ ...status, leader: 0xbbn, errors: ["memberID:160 alarm:NOSPACE "] }) },
    kv: { range: refuse(Code.UNKNOWN, "etcdserver: too many requests") },
  });
  expect(health).toMatchObject({
    isLeader: false,
    healthy: false,
    errors: ["memberID:160 alarm:NOSPACE ", "a linearizable read: too many requests"],
  });
});

test("a learner is healthy if it has a leader, because learners cannot serve linearizable reads", async () => {
  const range = refuse(Code.FAILED_PRECONDITION, "etcdserver: rpc not supported for learner");
  for (const leader of [0xbbn, 0n]) {
    const health = await checkHealth({
      maintenance: { status: () => ({ ...status, leader, isLearner: true }) },
      kv: { range },
    });
    expect(health).toMatchObject({ isLearner: true, healthy: leader !== 0n, errors: [] });
  }
});

test("a read that fails with permission denied counts as healthy, because a quorum confirmed it", async () => {
  const range = refuse(Code.PERMISSION_DENIED, "etcdserver: permission denied");
  expect(await checkHealth({ maintenance: { status: () => status }, kv: { range } })).toMatchObject({ healthy: true });
});

test("a member that requires authentication counts as reachable, and is healthy if a quorum confirms a read", async () => {
  const refusal = refuse(Code.INVALID_ARGUMENT, "etcdserver: user name is empty");
  const reads = [
    [refusal, true],
    [refuse(Code.UNAVAILABLE, "etcdserver: no leader"), false],
  ] as const;
  for (const [range, healthy] of reads)
    expect(await checkHealth({ maintenance: { status: refusal }, kv: { range } })).toEqual({
      kind: "LoginRequired",
      healthy,
    });
});

test("the Kvorum version is empty for an etcd member, and for an invalid or missing version response", async () => {
  const handlers: FakeHandlers = { maintenance: { status: () => status }, kv: { range: () => ({}) } };
  for (const body of ['{"etcdserver":"3.6.16"}', "not JSON", '{"kvorum":7}']) {
    expect(await checkHealth(handlers, await startVersionServer(body))).toMatchObject({ kind: "Running", version: "" });
  }
  expect(await checkHealth(handlers, "http://127.0.0.1:1")).toMatchObject({ kind: "Running", version: "" });
});

test("a member that refuses the connection is unreachable, with the reason", async () => {
  const fake = await fakeEtcd({});
  fake.stop();
  const client = new Client({ endpoints: [fake.endpoint] });
  onTestFinished(() => client.close());
  const health = await memberHealth({ client, peerUrl: "http://127.0.0.1:1" });
  expect(health).toMatchObject({ kind: "Unreachable", message: expect.stringContaining("ECONNREFUSED") as string });
});

test("a member whose read outlasts an election is healthy, and reports the new leader", async () => {
  let leader = 0n;
  const range = () => {
    leader = 0xa0n;
    return {};
  };
  const health = await checkHealth({ maintenance: { status: () => ({ ...status, leader }) }, kv: { range } });
  expect(health).toMatchObject({ healthy: true, isLeader: true });
});
