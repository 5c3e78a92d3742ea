import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { findSnapshotSources, readSnapshot, type SourcePreference } from "#/operator/etcd/snapshot-source.ts";
import { Code, RpcError } from "#/server/lib/rpc/status.ts";
import { fakeEtcd, type FakeHandlers } from "#/test/support/operator/fake-etcd.ts";

const CLOSED_PORT_URL = "http://127.0.0.1:1";

interface FakeMember {
  readonly id: bigint;
  readonly leader?: bigint;
  readonly clusterId?: bigint;
  readonly raftIndex?: bigint;
  readonly isLearner?: boolean;
  readonly isUnhealthy?: boolean;
  readonly errors?: string[];
}

function startMember({
  id,
  leader = 1n,
  clusterId = 9n,
  raftIndex = 10n,
  isLearner = false,
  isUnhealthy = false,
  errors = [],
}: FakeMember) {
  const handlers: FakeHandlers = {
    maintenance: {
      status: () => ({ header: { clusterId, memberId: id }, leader, raftIndex, isLearner, errors, version: "3.6.16" }),
    },
    kv: {
      range: () => {
        if (isUnhealthy) throw new RpcError(Code.UNKNOWN, "etcdserver: too many requests");
        return {};
      },
    },
  };
  return fakeEtcd(handlers);
}

async function findSources(members: readonly FakeMember[], preference: SourcePreference = "PreferFollower") {
  const fakes = await Promise.all(members.map(startMember));
  return findSnapshotSources(
    fakes.map(({ endpoint }) => ({ endpoint, peerUrl: CLOSED_PORT_URL })),
    preference,
  );
}

const ids = (sources: Awaited<ReturnType<typeof findSources>>) => sources.map(({ memberId }) => memberId);

test("the snapshot of a member that the CORRUPT alarm names may be wrong, and another member's may not", async () => {
  const errors = ["memberID:2 alarm:CORRUPT "];
  const sources = await findSources(
    [
      { id: 2n, errors },
      { id: 1n, errors },
    ],
    "AllowWithoutQuorum",
  );
  expect(sources.map(({ logTrouble }) => logTrouble)).toEqual([expect.stringContaining("CORRUPT"), undefined]);
});

test("orders followers by Raft index, and puts the leader last unless it is preferred", async () => {
  const members = [{ id: 1n, raftIndex: 30n }, { id: 2n }, { id: 3n, raftIndex: 20n }];
  expect(ids(await findSources(members))).toEqual(["3", "2", "1"]);
  expect(ids(await findSources(members, "Leader"))).toEqual(["1", "3", "2"]);
});

test("asks the peer port first, because only that makes a full member keep room for a connection", async () => {
  const order: string[] = [];
  const peer = createServer((request, response) => {
    setTimeout(() => response.end(String(order.push(request.url))), 100);
  });
  await once(peer.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => peer.close().closeAllConnections());
  const status = () => (order.push("status"), { header: { clusterId: 9n, memberId: 1n }, leader: 1n });
  const { endpoint } = await fakeEtcd({ maintenance: { status }, kv: { range: () => ({}) } });
  await findSnapshotSources([{ endpoint, peerUrl: `http://127.0.0.1:${peer.address().port}` }], "Leader");
  expect(order[0]).toBe("/kvorum/v1/identity");
});

test("falls back to the leader, and excludes learners and unhealthy members", async () => {
  expect(ids(await findSources([{ id: 1n }, { id: 2n, isUnhealthy: true }, { id: 3n, isLearner: true }]))).toEqual([
    "1",
  ]);
});

test("the Alone preference accepts a member without a quorum, and a learner", async () => {
  expect(ids(await findSources([{ id: 2n, leader: 0n, isUnhealthy: true }], "AllowWithoutQuorum"))).toEqual(["2"]);
  expect(ids(await findSources([{ id: 3n, isLearner: true }], "AllowWithoutQuorum"))).toEqual(["3"]);
});

test("if no member can provide a snapshot, the error gives the reason for each one", async () => {
  // Uses a fixed closed port, because a stopped server's port could be reassigned to another server.
  const unreachable = { endpoint: CLOSED_PORT_URL };
  const unhealthy = await startMember({ id: 2n, isUnhealthy: true });
  const learner = await startMember({ id: 3n, isLearner: true });
  const endpoints = [unreachable, unhealthy, learner].map(({ endpoint }) => ({ endpoint, peerUrl: CLOSED_PORT_URL }));
  const search = findSnapshotSources(endpoints, "PreferFollower");
  await expect(search).rejects.toThrow(/^no healthy member to take a snapshot from: /);
  await expect(search).rejects.toThrow(/does not respond .*; .* is not healthy .*too many requests.*; .* is a learner/);
});

test("rejects endpoints that belong to different clusters", async () => {
  await expect(findSources([{ id: 1n }, { id: 2n, clusterId: 8n }])).rejects.toThrow(
    "the endpoints belong to several clusters: ",
  );
});

const database = new Uint8Array(3 * 512).map((_, offset) => offset % 251);
const snapshotBytes = Buffer.concat([database, createHash("sha256").update(database).digest()]);

function splitIntoChunks(bytes: Buffer, sizes: readonly number[]): Buffer[] {
  const chunks: Buffer[] = [];
  let offset = 0;
  for (let index = 0; offset < bytes.length; index++) {
    const size = sizes[index % sizes.length] ?? 1;
    chunks.push(bytes.subarray(offset, offset + size));
    offset += size;
  }
  return chunks;
}

async function read(chunks: readonly Buffer[], failure?: RpcError): Promise<Buffer> {
  const { endpoint } = await fakeEtcd({
    maintenance: {
      async *snapshot() {
        for (const blob of chunks) yield { blob };
        if (failure) throw failure;
      },
    },
  });
  const received: Uint8Array[] = [];
  for await (const chunk of readSnapshot(endpoint)) received.push(chunk);
  return Buffer.concat(received);
}

test.each([[[512]], [[1568]], [[1]], [[31, 33, 1, 0, 700]], [[1537, 31]], [[1536, 32]], [[1530, 20, 18]]])(
  "a snapshot sent in chunks of %o bytes arrives complete with its hash",
  async (sizes) => {
    expect((await read(splitIntoChunks(snapshotBytes, sizes))).equals(snapshotBytes)).toBe(true);
  },
);

function withFlippedBit(offset: number): Buffer {
  const bytes = Buffer.from(snapshotBytes);
  bytes[offset]! ^= 1;
  return bytes;
}

test.each([
  ["a changed byte", withFlippedBit(700), "its hash does not match its content"],
  ["a changed hash", withFlippedBit(1560), "its hash does not match its content"],
  ["a missing end", snapshotBytes.subarray(0, 1024), "it is truncated at 1024 bytes"],
  ["a missing hash", snapshotBytes.subarray(0, 1536), "it is truncated at 1536 bytes"],
  ["a missing page", Buffer.concat([snapshotBytes.subarray(512)]), "its hash does not match its content"],
  ["no bytes", Buffer.alloc(0), "it is empty"],
])("rejects a snapshot with %s", async (_label, bytes, problem) => {
  await expect(read(splitIntoChunks(bytes, [100]))).rejects.toThrow(
    `arrived corrupt: ${problem}; take the backup again`,
  );
});

test("reports a member that stops in the middle of a snapshot", async () => {
  const failure = new RpcError(Code.UNAVAILABLE, "etcdserver: server stopped");
  await expect(read(splitIntoChunks(snapshotBytes.subarray(0, 500), [100]), failure)).rejects.toThrow(
    /was interrupted after 500 bytes: etcdserver: server stopped; take the backup again$/,
  );
});

test("cancels the call when the reader stops early", async () => {
  let sent = 0;
  const { endpoint } = await fakeEtcd({
    maintenance: {
      async *snapshot() {
        for (; sent < 1_000_000; sent++) yield { blob: snapshotBytes };
      },
    },
  });
  for await (const chunk of readSnapshot(endpoint)) {
    expect(chunk.length).toBe(snapshotBytes.length);
    break;
  }
  expect(sent).toBeLessThan(100_000);
});
