import { request } from "node:http";
import { expect, onTestFinished, test, vi } from "vitest";
import { DomainError, type Fault } from "#/server/lib/base/domain-error.ts";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { encodeMessage } from "#/server/lib/proto/raft-codec.ts";
import { encodeMessageFrame } from "#/server/consensus/transport/message-codec.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import { MAX_CALLS } from "#/server/consensus/transport/call-limiter.ts";
import { peerCalls } from "#/server/consensus/transport/peer-calls.ts";
import { RawNodeGroup } from "../raft/raw-node-group.ts";
import { goldenHex } from "#/test/support/harness/golden.ts";
import {
  CLUSTER,
  connectedPair,
  heartbeat,
  message,
  N1,
  N2,
  N3,
  silentLogger,
  TestMember,
} from "#/test/support/network/peer-member.ts";

interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
  readonly bytes: string;
}

const COMPATIBLE_HEADERS = {
  "X-Server-Version": "3.6.16",
  "X-Min-Cluster-Version": "3.0.0",
  "X-Etcd-Cluster-ID": "ddf4329fc855aa38",
};

function send(
  member: TestMember,
  method: string,
  path: string,
  options: { readonly headers?: Record<string, string>; readonly body?: Uint8Array | string } = {},
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const { body } = options;
    // Node would send the body of a GET without its length.
    const headers = {
      ...options.headers,
      ...(body !== undefined && { "Content-Length": String(Buffer.byteLength(body)) }),
    };
    const clientRequest = request(`${member.url}${path}`, { method, headers, agent: false }, (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("end", () => {
        const responseBody = Buffer.concat(chunks);
        const { statusCode: status = 0, headers: responseHeaders } = response;
        resolve({
          status,
          headers: responseHeaders,
          body: responseBody.toString(),
          bytes: responseBody.toString("hex"),
        });
      });
    });
    clientRequest.on("error", reject);
    clientRequest.end(body);
  });
}

/** A timeout that no successful call reaches, even on a very slow machine. */
const CALL_TIMEOUT_MS = 30_000;

function createPeerCalls(options: { readonly clusterId?: bigint; readonly tickets?: () => string } = {}) {
  const client = new PeerClient({ clock: nodeClock, dialTimeoutMs: CALL_TIMEOUT_MS });
  return peerCalls({ client, clock: nodeClock, ...options });
}

test.each([
  ["GET", "/nowhere", 404, "404 page not found\n"],
  ["GET", "/raft/nowhere", 404, "404 page not found\n"],
  ["GET", "/raft", 405, "Method Not Allowed\n"],
  ["POST", "/raft", 412, "incompatible version\n"],
  ["GET", "/raft/snapshot", 405, "Method Not Allowed\n"],
  ["POST", "/raft/snapshot", 412, "incompatible version\n"],
  ["POST", "/raft/stream/msgapp/1", 405, "Method Not Allowed\n"],
  ["GET", "/raft/stream/msgapp/1", 412, "incompatible version\n"],
  ["POST", "/members", 405, "Method Not Allowed\n"],
  ["POST", "/version", 405, "Method Not Allowed\n"],
  ["POST", "/downgrade/enabled", 405, "Method Not Allowed\n"],
  ["POST", "/members/hashkv", 405, "Method Not Allowed\n"],
  ["GET", "/members/promote/1", 405, "Method Not Allowed\n"],
  ["POST", "/members/promote/x", 404, "member x not found in cluster\n"],
  ["GET", "/leases", 405, "Method Not Allowed\n"],
])("%s %s without headers or a body returns %d", async (method, path, status, body) => {
  const response = await send(await TestMember.start(N2), method, path);
  expect([response.status, response.body]).toEqual([status, body]);
  if (status === 405 && path !== "/leases") expect(response.headers["allow"]).toBe(method === "GET" ? "POST" : "GET");
});

test.each([
  [{ "X-Server-Version": "2.3.0" }, "incompatible version\n"],
  [{ "X-Server-Version": "nonsense" }, "incompatible version\n"],
  [{ "X-Min-Cluster-Version": "3.7.0" }, "incompatible version\n"],
  [{ "X-Server-Version": "3.7.0" }, undefined],
  [{ "X-Etcd-Cluster-ID": "1" }, "cluster ID mismatch\n"],
  [{ "X-Etcd-Cluster-ID": "" }, "cluster ID mismatch\n"],
])("a POST to /raft with %j is checked as etcd does", async (headers, body) => {
  const member2 = await TestMember.start(N2);
  const response = await send(member2, "POST", "/raft", {
    headers: { ...COMPATIBLE_HEADERS, ...headers },
    body: encodeMessage(heartbeat(1)),
  });
  if (body === undefined) expect(response.status).toBe(204);
  else expect([response.status, response.body]).toEqual([412, body]);
  expect(response.headers["x-etcd-cluster-id"]).toBe("ddf4329fc855aa38");
});

test.each([
  ["POST", "/raft"],
  ["POST", "/raft/snapshot"],
  ["GET", "/raft/stream/message/1"],
  ["GET", "/raft/probing"],
])("a member that has left Raft refuses %s %s", async (method, path) => {
  const member2 = await TestMember.start(N2);
  await member2.network.close();
  const response = await send(member2, method, path, {
    headers: COMPATIBLE_HEADERS,
    body: encodeMessage(heartbeat(1)),
  });
  expect(response.status).toBe(503);
});

test("the log names the address of a peer from another cluster, and both cluster IDs", async () => {
  const warn = vi.spyOn(silentLogger, "warn");
  onTestFinished(() => warn.mockRestore());
  const headers = { ...COMPATIBLE_HEADERS, "X-Etcd-Cluster-ID": "1", "X-PeerURLs": "http://127.0.0.1:1" };
  await send(await TestMember.start(N2), "POST", "/raft", { headers });
  expect(warn).toHaveBeenCalledWith("rejected request of remote peer", {
    "local-member-cluster-id": "ddf4329fc855aa38",
    "remote-peer-cluster-id": "1",
    "remote-peer-urls": "http://127.0.0.1:1",
    reason: "cluster ID mismatch",
  });
});

test.each([
  ["/raft/stream/other/1", {}, 404, "invalid path\n"],
  ["/raft/stream/msgapp/xyz", {}, 404, "invalid from\n"],
  ["/raft/stream/msgapp/69aa302db9d76d0a", { "X-Raft-To": "c1dda8f7168399ba" }, 410, "removed member\n"],
  ["/raft/stream/msgapp/77", { "X-Raft-To": "c1dda8f7168399ba" }, 404, "error sender not found\n"],
  ["/raft/stream/message/9ee4bcfe6709567f", { "X-Raft-To": "1" }, 412, "to field mismatch\n"],
  ["/raft/stream/message/9ee4bcfe6709567f", {}, 412, "to field mismatch\n"],
])("a stream request for %s with %j is rejected with %d", async (path, headers, status, body) => {
  const member2 = await TestMember.start(N2);
  member2.handlers.removedIds.add(N3);
  member2.handlers.unknownIds.add(0x77n);
  const response = await send(member2, "GET", path, { headers: { ...COMPATIBLE_HEADERS, ...headers } });
  expect([response.status, response.body]).toEqual([status, body]);
  expect(response.headers["x-server-version"]).toBe("3.6.16");
  expect(response.headers["x-etcd-cluster-id"]).toBe("ddf4329fc855aa38");
});

test("a connection is attributed to a member once it has carried that member's Raft messages or stream", async () => {
  const [member1, member2] = await connectedPair();
  expect([member1.members.size, member2.members.size]).toEqual([2, 2]);
  const isolatedMember = await TestMember.start(N2);
  isolatedMember.handlers.unknownIds.add(N3);
  await send(isolatedMember, "GET", "/members");
  for (const [from, members] of [
    [N3, 0],
    [N1, 1],
  ] as const) {
    const body = encodeMessage(heartbeat(1, N2, from));
    expect((await send(isolatedMember, "POST", "/raft", { headers: COMPATIBLE_HEADERS, body })).status).toBe(204);
    expect(isolatedMember.members.size).toBe(members);
  }
});

test("an append that was recorded from etcd's pipeline is accepted with an empty 204 response", async () => {
  const member3 = await TestMember.start(N3);
  const response = await send(member3, "POST", "/raft", {
    headers: COMPATIBLE_HEADERS,
    body: goldenHex("peer/pipeline-msgapp-1-entry.hex"),
  });
  expect([response.status, response.body]).toEqual([204, ""]);
  expect(member3.handlers.received).toMatchObject([{ type: MessageType.App, to: N3, from: N2, term: 5, index: 85 }]);
});

test.each([
  ["follower", { voters: [N1, N2] }],
  ["learner", { voters: [N1], learners: [N2] }],
])("etcd 3.7's read counter in a posted heartbeat is echoed unchanged by a %s", async (_, members) => {
  const [member1, member2] = [await TestMember.start(N1), await TestMember.start(N2)];
  const context = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);
  const body = encodeMessage(message({ type: MessageType.Heartbeat, from: N1, to: N2, term: 2, context }));
  await send(member2, "POST", "/raft", { headers: COMPATIBLE_HEADERS, body });
  const raft = new RawNodeGroup(members).node(N2);
  for (const received of member2.handlers.received) raft.step(received);
  for (const response of raft.ready().messages)
    await send(member1, "POST", "/raft", { headers: COMPATIBLE_HEADERS, body: encodeMessage(response) });
  expect(member1.handlers.received.map(({ type, context: echo }) => [type, [...(echo ?? [])]])).toEqual([
    [MessageType.HeartbeatResp, [...context]],
  ]);
});

test("a POST to /raft is rejected if it is malformed or addressed to another member", async () => {
  const member2 = await TestMember.start(N2);
  const post = (body: Uint8Array) => send(member2, "POST", "/raft", { headers: COMPATIBLE_HEADERS, body });
  expect(await post(Uint8Array.of(0xff, 0xff))).toMatchObject({
    status: 400,
    body: "error unmarshalling raft message\n",
  });
  const misaddressedResponse = await post(encodeMessage(heartbeat(1, N3)));
  expect(misaddressedResponse).toMatchObject({ status: 500, body: "error processing raft message\n" });
  // A malformed configuration change would crash Raft.
  for (const type of [EntryType.ConfChange, EntryType.ConfChangeV2]) {
    const entries = [{ type, term: 0, index: 0, data: Uint8Array.of(0xff, 0xff) }];
    const proposal = { ...heartbeat(0, N2), type: MessageType.Prop, entries };
    expect(await post(encodeMessage(proposal))).toMatchObject({ status: 500 });
  }
  expect(member2.handlers.received).toEqual([]);
});

test("a snapshot with a bad envelope is rejected", async () => {
  const member2 = await TestMember.start(N2);
  const post = (body: Uint8Array) => send(member2, "POST", "/raft/snapshot", { headers: COMPATIBLE_HEADERS, body });
  expect(await post(Uint8Array.of(1, 2))).toMatchObject({
    status: 400,
    body: "failed to decode raft message (unexpected EOF)\n",
  });
  expect(await post(Uint8Array.of(0, 0, 0, 1, 0, 0, 0, 0))).toMatchObject({ status: 400 });
  expect(await post(encodeMessageFrame(heartbeat(1)))).toMatchObject({
    status: 400,
    body: "wrong raft message type\n",
  });
});

test("a recorded snapshot's envelope is separated from its data", async () => {
  const member3 = await TestMember.start(N3);
  let database = "";
  member3.handlers.onSnapshot = async ({ snapshot, from }, body) => {
    expect([from, snapshot?.metadata.index]).toEqual([N1, 79]);
    for await (const chunk of body) database += Buffer.from(chunk).toString();
  };
  const body = Buffer.concat([goldenHex("peer/snapshot-envelope-full.hex"), Buffer.from("the database")]);
  expect(await send(member3, "POST", "/raft/snapshot", { headers: COMPATIBLE_HEADERS, body })).toMatchObject({
    status: 204,
    body: "",
  });
  expect(database).toBe("the database");
});

/** Returns the message frame that precedes a snapshot's data. */
function snapshotFrame(index: number): Uint8Array {
  const confState = { voters: [N2], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: undefined, metadata: { confState, index, term: 2 } };
  return encodeMessageFrame(message({ type: MessageType.Snap, snapshot }));
}

test.each([
  [false, "aborts a transfer", "that has become obsolete", ["cut", "whole 8"]],
  [true, "waits for a transfer", "that is still needed", ["whole 7", "whole 8"]],
])(
  "an older snapshot is still arriving (useful: %s), and a newer snapshot %s %s",
  async (isUseful, _does, _when, outcomes) => {
    const member2 = await TestMember.start(N2);
    const events: string[] = [];
    const receiveStarted = Promise.withResolvers<undefined>();
    const usefulnessChecked = Promise.withResolvers<undefined>();
    member2.handlers.onSnapshot = async ({ snapshot }, body) => {
      receiveStarted.resolve(undefined);
      try {
        for await (const _ of body);
        events.push(`whole ${String(snapshot?.metadata.index)}`);
      } catch (error) {
        events.push("cut");
        throw error;
      }
    };
    member2.handlers.isSnapshotStillUseful = () => {
      usefulnessChecked.resolve(undefined);
      return isUseful;
    };
    const first = request(`${member2.url}/raft/snapshot`, {
      method: "POST",
      headers: COMPATIBLE_HEADERS,
      agent: false,
    });
    const ended = new Promise((resolve) => first.once("error", resolve).once("response", resolve));
    first.write(Buffer.concat([snapshotFrame(7), Buffer.from("a part")]));
    await receiveStarted.promise;
    const second = send(member2, "POST", "/raft/snapshot", { headers: COMPATIBLE_HEADERS, body: snapshotFrame(8) });
    await usefulnessChecked.promise;
    if (isUseful) first.end("the rest");
    expect((await second).status).toBe(204);
    await ended;
    expect(events).toEqual(outcomes);
  },
);

test("the probing endpoint returns the time in the format of etcd's prober", async () => {
  const response = await send(await TestMember.start(N2), "GET", "/raft/probing");
  expect(response.body).toMatch(/^\{"OK":true,"Now":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z"\}\n$/);
});

test("members are listed by ID in etcd's format, including IDs beyond 2^53", async () => {
  const member2 = await TestMember.start(N2);
  const members = [
    { id: N2, name: "n2", peerUrls: ["http://b"], clientUrls: ["http://c"], isLearner: false },
    { id: N3, name: "", peerUrls: ["http://a"], clientUrls: [], isLearner: true },
  ];
  member2.handlers.members = () => Promise.resolve(members);
  const response = await send(member2, "GET", "/members");
  expect(response.body).toBe(
    `[{"id":7613951092972809482,"peerURLs":["http://a"],"isLearner":true},` +
      `{"id":13969507398361258426,"peerURLs":["http://b"],"name":"n2","clientURLs":["http://c"]}]\n`,
  );
  expect(response.headers["x-etcd-cluster-id"]).toBe("ddf4329fc855aa38");
  expect(response.headers["content-type"]).toBe("application/json");
  expect(await createPeerCalls().members([member2.url], CALL_TIMEOUT_MS)).toEqual({
    clusterId: CLUSTER,
    members: members.toReversed(),
  });
});

test("the version response ends with the kvorum field, and the client parses it", async () => {
  const member2 = await TestMember.start(N2);
  const version = { etcdserver: "3.6.16", etcdcluster: "not_decided", storage: "3.6.0", kvorum: "0.1.0" };
  member2.handlers.version = () => Promise.resolve(version);
  expect((await send(member2, "GET", "/version")).body).toBe(
    `{"etcdserver":"3.6.16","etcdcluster":"not_decided","storage":"3.6.0","kvorum":"0.1.0"}`,
  );
  expect(await createPeerCalls().version([member2.url], CALL_TIMEOUT_MS)).toEqual(version);
});

test("HashKV requests and responses use etcd's format", async () => {
  const member2 = await TestMember.start(N2);
  member2.handlers.hashKv = (revision) =>
    revision === 9
      ? Promise.reject(new DomainError("compacted"))
      : Promise.resolve({ revision: 7, hash: 2386039210, compactRevision: 3, hashRevision: revision || 7 });
  const response = await send(member2, "GET", "/members/hashkv", { body: `{"revision":7}` });
  expect(response.body).toBe(`{"header":{"revision":7},"hash":2386039210,"compact_revision":3,"hash_revision":7}`);
  const calls = createPeerCalls({ clusterId: CLUSTER });
  expect(await calls.hashKv([member2.url], 0, CALL_TIMEOUT_MS)).toMatchObject({ hash: 2386039210, hashRevision: 7 });
  await expect(calls.hashKv([member2.url], 9, CALL_TIMEOUT_MS)).rejects.toMatchObject({ fault: "compacted" });
  await expect(createPeerCalls({ clusterId: 5n }).hashKv([member2.url], 7, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "cluster-id-mismatch",
  });
  expect(await send(member2, "GET", "/members/hashkv", { body: "x" })).toMatchObject({
    status: 400,
    body: "error unmarshalling request\n",
  });
});

test("a member sends a record only to a member that it has connected to, and the receiver checks it", async () => {
  const [member1, member2] = await connectedPair();
  const [record, revision] = [Uint8Array.of(1, 2, 3), { main: 2 ** 40, sub: 7, isTombstone: true }];
  member2.handlers.record = async (wanted) =>
    JSON.stringify(wanted) === JSON.stringify(revision) ? record : undefined;
  const calls = createPeerCalls({ clusterId: CLUSTER, tickets: () => member1.network.tickets.received });
  expect(await calls.record([member2.url], revision, CALL_TIMEOUT_MS)).toEqual(record);
  await expect(calls.record([member2.url], { ...revision, sub: 8 }, CALL_TIMEOUT_MS)).rejects.toThrow("status 404");
  for (const ticket of ["", member1.network.tickets.own, "\u00e9".repeat(32)]) {
    const outsider = createPeerCalls({ clusterId: CLUSTER, tickets: () => ticket });
    await expect(outsider.record([member2.url], revision, CALL_TIMEOUT_MS)).rejects.toThrow("404 page not found");
  }
  const headers = { "X-Kvorum-Ticket": member2.network.tickets.own };
  expect(await send(member2, "GET", "/kvorum/records/x", { headers })).toMatchObject({ status: 400 });

  const garbled = { status: 200, headers: { "x-kvorum-record-crc": "1" }, body: Buffer.from(record) };
  const receiver = peerCalls({ client: { call: async () => garbled }, clock: nodeClock });
  await expect(receiver.record([member2.url], revision, CALL_TIMEOUT_MS)).rejects.toThrow("checksum");
});

test("lease renewals and TTL requests use etcd's encoding", async () => {
  const member2 = await TestMember.start(N2);
  const id = 0x14d5fa3f0973f4d8n >> 0n;
  member2.handlers.renewLease = () => Promise.resolve(60);
  member2.handlers.leaseTimeToLive = (lease, keys) =>
    Promise.resolve({ id: lease, ttl: 59, grantedTtl: 60, keys: keys ? [Buffer.from("lk")] : [] });
  const renewed = await send(member2, "POST", "/leases", { body: Buffer.from("08839abcffc2bfa8dd19", "hex") });
  expect([renewed.status, renewed.bytes]).toEqual([200, "10839abcffc2bfa8dd19183c"]);
  const timeToLive = await send(member2, "POST", "/leases/internal", {
    body: Buffer.from("0a0c08839abcffc2bfa8dd191001", "hex"),
  });
  expect(timeToLive.bytes).toBe("0a140a0010839abcffc2bfa8dd19183b203c2a026c6b");
  const calls = createPeerCalls();
  expect(await calls.renewLease([member2.url], id, CALL_TIMEOUT_MS)).toBe(60);
  const response = await calls.leaseTimeToLive([member2.url], -5n, true, CALL_TIMEOUT_MS);
  expect({ ...response, keys: response.keys.map((key) => Buffer.from(key).toString()) }).toEqual({
    id: -5n,
    ttl: 59,
    grantedTtl: 60,
    keys: ["lk"],
  });
});

test.each<[Fault, number, string, number, string]>([
  ["lease-not-found", 404, "lease not found\n", 404, "lease not found\n"],
  ["not-primary-lessor", 400, "not a primary lessor\n", 500, "not a primary lessor\n"],
  [
    "timeout-wait-applied",
    408,
    "waiting for node to catch up its applied index has timed out\n",
    408,
    "waiting for node to catch up its applied index has timed out\n",
  ],
])(
  "the lease fault %s gets the same response as in etcd",
  async (fault, renewStatus, renewBody, ttlStatus, ttlBody) => {
    const member2 = await TestMember.start(N2);
    member2.handlers.renewLease = () => Promise.reject(new DomainError(fault));
    member2.handlers.leaseTimeToLive = () => Promise.reject(new DomainError(fault));
    const renewed = await send(member2, "POST", "/leases", { body: Buffer.from("0805", "hex") });
    expect([renewed.status, renewed.body]).toEqual([renewStatus, renewBody]);
    const timeToLive = await send(member2, "POST", "/leases/internal", { body: Buffer.from("0a020805", "hex") });
    expect([timeToLive.status, timeToLive.body]).toEqual([ttlStatus, ttlBody]);
    const isFault = fault !== "not-primary-lessor";
    await expect(createPeerCalls().renewLease([member2.url], 5n, CALL_TIMEOUT_MS)).rejects.toMatchObject(
      isFault ? { fault } : { message: expect.stringContaining(member2.url) },
    );
  },
);

test("a batch of renewals carries each lease's result", async () => {
  const member2 = await TestMember.start(N2);
  const results = new Map([
    [-5n, 9_000_000_000],
    [2n ** 63n - 1n, "expired"],
    [7n, "left-out"],
  ]);
  member2.handlers.renewLeases = async (ids) => ids.map((id) => results.get(id));
  const calls = createPeerCalls({ clusterId: member2.handlers.clusterId });
  expect(await calls.renewLeases([member2.url], [...results.keys()], CALL_TIMEOUT_MS)).toEqual([...results.values()]);
  member2.handlers.renewLeases = async () => [1];
  await expect(calls.renewLeases([member2.url], [1n, 2n], CALL_TIMEOUT_MS)).rejects.toThrow("different batch");
  member2.handlers.renewLeases = () => Promise.reject(new DomainError("not-primary-lessor"));
  await expect(calls.renewLeases([member2.url], [1n], CALL_TIMEOUT_MS)).rejects.toThrow("HTTP status 503");
  const otherCluster = createPeerCalls({ clusterId: 5n });
  await expect(otherCluster.renewLeases([member2.url], [1n], CALL_TIMEOUT_MS)).rejects.toThrow("HTTP status 412");
});

test.each([
  [8 * 1024, 200],
  [8 * 1025, 400],
  [7, 400],
  [65_544, 400],
])("a batch of %i bytes gets status %i", async (length, status) => {
  const member2 = await TestMember.start(N2);
  const batch = { headers: COMPATIBLE_HEADERS, body: new Uint8Array(length) };
  expect(await send(member2, "POST", "/kvorum/renewals", batch)).toMatchObject({ status });
});

test("renewals do not wait behind other calls to the leader", async () => {
  const member2 = await TestMember.start(N2);
  const release = Promise.withResolvers<void>();
  member2.handlers.leaseTimeToLive = (id) => release.promise.then(() => ({ id, ttl: 1, grantedTtl: 1, keys: [] }));
  member2.handlers.renewLease = async () => 60;
  const calls = createPeerCalls({ clusterId: member2.handlers.clusterId });
  const others = Array.from({ length: MAX_CALLS }, () => calls.leaseTimeToLive([member2.url], 1n, false, 30_000));
  expect(await calls.renewLeases([member2.url], [1n], CALL_TIMEOUT_MS)).toEqual(["left-out"]);
  expect(await calls.renewLease([member2.url], 1n, CALL_TIMEOUT_MS)).toBe(60);
  release.resolve();
  await Promise.all(others);
});

test("a lease request with an oversized or malformed body is rejected", async () => {
  const member2 = await TestMember.start(N2);
  expect(await send(member2, "POST", "/leases", { body: new Uint8Array(65_537) })).toMatchObject({ status: 413 });
  expect(await send(member2, "POST", "/leases/internal", { body: "zz" })).toMatchObject({
    status: 400,
    body: "error unmarshalling request\n",
  });
});

test.each<[Fault, number, string]>([
  ["member-not-found", 404, "membership: ID not found\n"],
  ["member-not-learner", 412, "membership: can only promote a learner member\n"],
  ["learner-not-ready", 412, "etcdserver: can only promote a learner member which is in sync with leader\n"],
  ["timeout", 408, "etcdserver: request timed out\n"],
  ["not-leader", 500, `{"message":"Internal Server Error"}`],
])("a promotion that fails with %s gets the same response as in etcd", async (fault, status, body) => {
  const member2 = await TestMember.start(N2);
  member2.handlers.promote = () => Promise.reject(new DomainError(fault));
  const response = await send(member2, "POST", `/members/promote/${String(N3)}`);
  expect([response.status, response.body]).toEqual([status, body]);
  const failure = createPeerCalls().promote([member2.url], N3, CALL_TIMEOUT_MS);
  await expect(failure).rejects.toMatchObject(status === 500 ? { message: expect.stringContaining("500") } : { fault });
});

test("a promotion that succeeds lists the members", async () => {
  const member2 = await TestMember.start(N2);
  const member = { id: N2, name: "n2", peerUrls: ["http://b"], clientUrls: [], isLearner: false };
  member2.handlers.promote = (id) => Promise.resolve([{ ...member, id }]);
  expect(await createPeerCalls().promote([member2.url], N3, CALL_TIMEOUT_MS)).toEqual([{ ...member, id: N3 }]);
});

test("the downgrade status is returned as plain text", async () => {
  const member2 = await TestMember.start(N2);
  expect((await send(member2, "GET", "/downgrade/enabled")).body).toBe("false");
  expect(await createPeerCalls().downgradeEnabled([member2.url], CALL_TIMEOUT_MS)).toBe(false);
  member2.handlers.downgradeEnabled = () => Promise.reject(new DomainError("timeout"));
  expect(await send(member2, "GET", "/downgrade/enabled")).toMatchObject({
    status: 500,
    body: "failed linearized read: etcdserver: request timed out\n",
  });
});

test("a call tries the next URL when one is unreachable, and its error names the failed request", async () => {
  const member2 = await TestMember.start(N2);
  expect((await createPeerCalls().version(["http://127.0.0.1:1", member2.url], CALL_TIMEOUT_MS)).etcdserver).toBe(
    "3.6.16",
  );
  await expect(createPeerCalls().version(["http://127.0.0.1:1"], CALL_TIMEOUT_MS)).rejects.toThrow(
    "GET http://127.0.0.1:1/version: ",
  );
});

test("an unexpected error is reported as a bug, and fails only its own request", async () => {
  const member2 = await TestMember.start(N2);
  const bug = new Error("broken");
  member2.handlers.promote = () => Promise.reject(bug);
  expect((await send(member2, "POST", "/members/promote/1")).status).toBe(500);
  expect(member2.bugs).toEqual([bug]);
  expect((await send(member2, "GET", "/version")).status).toBe(200);
});

test("calls over a keep-alive connection leave no listeners on it", async () => {
  const emitWarning = vi.spyOn(process, "emitWarning");
  onTestFinished(() => emitWarning.mockRestore());
  const member2 = await TestMember.start(N2);
  const calls = createPeerCalls();
  for (let call = 0; call < 30; call++) await calls.version([member2.url], CALL_TIMEOUT_MS);
  expect(emitWarning).not.toHaveBeenCalled();
});
