import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { connect, createServer as createTcpServer, type AddressInfo, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { SnapshotBody } from "#/server/lib/ports/network.ts";
import { EntryType, MessageType, type Entry, type Message } from "#/server/lib/proto/raft-message.ts";
import { MAX_RESPONSE_MS } from "#/server/consensus/transport/proposal-withdrawal.ts";
import { MAX_QUEUED_BYTES, type StreamKind } from "#/server/consensus/transport/stream-writer.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import {
  CLUSTER,
  connectedPair,
  heartbeat,
  message,
  N1,
  N2,
  N3,
  TestMember,
  waitUntilConnected,
} from "#/test/support/network/peer-member.ts";

const WAIT_OPTIONS = { timeout: 60_000, interval: 5 };
const indexes = ({ handlers }: TestMember) => handlers.received.map(({ index }) => index);
const commits = (messages: readonly Message[]) => messages.map(({ commit }) => commit);

function append(index: number, entries: readonly Entry[], to = N2): Message {
  return message({ type: MessageType.App, to, term: 2, logTerm: 2, index, entries, commit: index });
}

function entry(index: number, bytes = 10): Entry {
  return { type: EntryType.Normal, term: 2, index, data: new Uint8Array(bytes).fill(index) };
}

/** Creates a snapshot body from chunks. It counts how often it is released. */
function snapshotBody(chunks: readonly Uint8Array[], sizeBytes?: number) {
  const body = {
    sizeBytes: sizeBytes ?? chunks.reduce((sum, chunk) => sum + chunk.length, 0),
    released: 0,
    async *read() {
      await Promise.resolve();
      yield* chunks;
    },
    release() {
      body.released++;
      return Promise.resolve();
    },
  };
  return body satisfies SnapshotBody;
}

function snapshotMessage(to = N2, votersOutgoing: readonly bigint[] = []): Message {
  const confState = { voters: [N1, N2], learners: [], votersOutgoing, learnersNext: [], autoLeave: false };
  return message({
    type: MessageType.Snap,
    to,
    term: 2,
    snapshot: { data: undefined, metadata: { confState, index: 7, term: 2 } },
  });
}

/** Converts a message's entries to a form that is easy to compare and print. */
const toComparable = (raftMessage: Message) => ({
  ...raftMessage,
  entries: raftMessage.entries.map((logEntry) => [logEntry.index, Buffer.from(logEntry.data ?? "").toString("hex")]),
});

test("messages on both streams arrive in order, with their entries", async () => {
  const [member1, member2] = await connectedPair();
  const sent: Message[] = [];
  for (let i = 1; i <= 300; i++) {
    const batch = [heartbeat(i), append(i - 1, [entry(i)]), append(i, [])];
    sent.push(...batch);
    member1.network.send(batch);
  }
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(sent.length);
  const arrived = (type: MessageType) => member2.handlers.received.filter((raftMessage) => raftMessage.type === type);
  expect(commits(arrived(MessageType.Heartbeat))).toEqual(Array.from({ length: 300 }, (_, i) => i + 1));
  const appends = sent.filter((raftMessage) => raftMessage.type === MessageType.App);
  expect(arrived(MessageType.App).map(toComparable)).toEqual(appends.map(toComparable));
  expect(member1.bugs).toEqual([]);
});

test("announcements go only to a process that has asked for them, in order with the appends", async () => {
  const leader = await TestMember.start(N1);
  const follower = await TestMember.start(N2, { peers: [leader.address], hasEarlyCommit: true });
  const announcement = message({ type: MessageType.Announce, term: 2, index: 1 });
  const batch = [append(0, [entry(1), entry(2)]), announcement, append(2, [entry(3)])];
  leader.network.addPeer(follower.address);
  // No stream is open yet, and the pipeline must not carry it.
  leader.network.send([announcement]);
  await waitUntilConnected(leader, follower);
  leader.network.send(batch);
  await expect.poll(() => follower.handlers.received.map(toComparable)).toEqual(batch.map(toComparable));

  await follower.stop();
  await expect.poll(() => leader.network.acceptsAnnouncements(N2)).toBe(false);
  const replacement = await TestMember.start(N2, { peers: [leader.address] });
  leader.network.updatePeer(replacement.address);
  await waitUntilConnected(leader, replacement);
  leader.network.send(batch);
  const types = () => replacement.handlers.received.map(({ type }) => type);
  await expect.poll(types).toEqual([MessageType.App, MessageType.App]);
});

test("a joint change reaches Kvorum by stream and by POST, and is not written to a stream that etcd has opened", async () => {
  const jointChange = append(0, [{ type: EntryType.ConfChangeV2, term: 2, index: 1, data: undefined }]);
  const leader = await TestMember.start(N1);
  const follower = await TestMember.start(N2, { logId: "2" });
  leader.network.addPeer(follower.address);
  leader.network.send([jointChange]);
  await expect.poll(() => indexes(follower), WAIT_OPTIONS).toEqual([0]);
  follower.network.addPeer(leader.address);
  await waitUntilConnected(leader, follower);
  leader.network.send([jointChange]);
  await expect.poll(() => indexes(follower), WAIT_OPTIONS).toEqual([0, 0]);

  await follower.stop();
  await expect.poll(() => leader.network.streamsTo(N2), WAIT_OPTIONS).toEqual([]);
  const etcd = await TestMember.start(N2, { peers: [leader.address] });
  leader.network.updatePeer(etcd.address);
  await waitUntilConnected(leader, etcd);
  leader.network.send([jointChange, append(1, [entry(2)])]);
  await expect.poll(() => indexes(etcd), WAIT_OPTIONS).toEqual([1]);
  expect(leader.network.isEtcd(N2)).toBe(true);
});

test.each([
  ["a joint change", "/raft", append(0, [{ type: EntryType.ConfChangeV2, term: 2, index: 1, data: undefined }])],
  ["the snapshot of a joint configuration", "/raft/snapshot", snapshotMessage(N2, [N1])],
])("a POST with %s asks for a cluster version that no etcd has", async (_, path, posted) => {
  const [leader, follower] = [await TestMember.start(N1), await TestMember.start(N2)];
  const versions: unknown[] = [];
  follower.server.on("request", ({ url, headers }: IncomingMessage) => {
    if (url === path) versions.push(headers["x-min-cluster-version"]);
  });
  leader.network.addPeer(follower.address);
  if (posted.snapshot) leader.network.sendSnapshot(posted, snapshotBody([new Uint8Array(10)]));
  else leader.network.send([posted]);
  await expect.poll(() => versions, WAIT_OPTIONS).toEqual(["100000.0.0"]);
});

test("followers that are sent the same entries each decode them intact", async () => {
  const [member1, member2] = await connectedPair();
  const member3 = await TestMember.start(N3, { peers: [member1.address] });
  member1.network.addPeer(member3.address);
  await waitUntilConnected(member1, member3);
  const log = [entry(1), entry(2, 100_000), entry(3)];
  // These are separate arrays that hold the same entries, as a log returns them.
  member1.network.send([append(0, log.slice(0)), append(0, log.slice(0), N3), append(3, [], N3), append(3, [])]);
  member1.network.send([append(3, [entry(4)]), append(3, [entry(4)], N3)]);
  for (const { handlers, id } of [member2, member3]) {
    await expect.poll(() => handlers.received, WAIT_OPTIONS).toHaveLength(3);
    expect(
      handlers.received.map(({ to, entries }) => [to, ...entries.map((logEntry) => logEntry.data?.length)]),
    ).toEqual([[id, 10, 100_000, 10], [id], [id, 10]]);
  }
});

test("a member is active while its streams are up, and inactive after they are gone", async () => {
  const [member1, member2] = await connectedPair();
  expect(member1.network.activeSinceMs(N2)).toBeGreaterThan(0);
  expect(member1.network.activeSinceMs(N3)).toBeUndefined();
  await member2.stop();
  await expect.poll(() => member1.network.activeSinceMs(N2), WAIT_OPTIONS).toBeUndefined();
});

test("broken streams reconnect and reset their framing state", async () => {
  const [member1, member2] = await connectedPair();
  member1.network.send([append(0, [entry(1)]), append(1, [entry(2)])]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(2);
  // The streams may reconnect before the test can observe the gap, so it waits for the old ones to close.
  await Promise.all([member1.cut(), member2.cut()]);
  await waitUntilConnected(member1, member2);
  member1.network.send([append(2, [entry(3)])]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(3);
  expect(member2.handlers.received[2]).toMatchObject({ index: 2, logTerm: 2, term: 2, entries: [{ index: 3 }] });
});

test("a member that stops is reported as gone, and is reconnected when it restarts on the same port", async () => {
  const [member1, member2] = await connectedPair();
  await member2.stop();
  await expect.poll(() => member1.network.streamsTo(N2), WAIT_OPTIONS).toHaveLength(0);
  await expect.poll(() => member1.handlers.gone, WAIT_OPTIONS).toEqual([N2]);
  const restarted = await TestMember.start(N2, { peers: [member1.address] }, member2.port);
  await waitUntilConnected(member1, restarted);
  member1.network.send([heartbeat(5)]);
  await expect.poll(() => commits(restarted.handlers.received), WAIT_OPTIONS).toEqual([5]);
});

test("a second URL is tried when the first is unreachable", async () => {
  const member1 = await TestMember.start(N1);
  const member2 = await TestMember.start(N2, { peers: [{ id: N1, peerUrls: ["http://127.0.0.1:1", member1.url] }] });
  member1.network.addPeer(member2.address);
  await waitUntilConnected(member1, member2);
});

test("without streams, messages are sent by POST, and a queue overflow is reported", async () => {
  const member2 = await TestMember.start(N2);
  const member1 = await TestMember.start(N1, { peers: [member2.address] });
  // The second member does not dial, because it does not have the first as a peer yet.
  expect(member1.network.streamsTo(N2)).toEqual([]);
  member1.network.send([append(0, [entry(1)]), heartbeat(3)]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(2);
  const types = member2.handlers.received.map(({ type }) => type);
  expect(new Set(types)).toEqual(new Set([MessageType.App, MessageType.Heartbeat]));
  expect(member1.handlers.unreachable).toEqual([]);
  member1.network.send(Array.from({ length: 100 }, (_, i) => heartbeat(i)));
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
  // Expect the 64 queued messages, plus those that were posted immediately.
  await expect.poll(() => member2.handlers.received.length, WAIT_OPTIONS).toBeGreaterThanOrEqual(2 + 64);
  expect(member2.handlers.received.length).toBeLessThanOrEqual(2 + 68);
});

test("a failed delivery is reported as an unreachable peer in a later iteration", async () => {
  const member1 = await TestMember.start(N1, { peers: [{ id: N2, peerUrls: ["http://127.0.0.1:1"] }] });
  member1.network.send([heartbeat(1)]);
  expect(member1.handlers.unreachable).toEqual([]);
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
  member1.network.send([heartbeat(1, N3)]);
});

/** Opens a stream over a plain socket, as a peer that does not read from it. */
function openUnreadStream(member1: TestMember, from: bigint, kind: StreamKind = "msgapp"): ReturnType<typeof connect> {
  const socket = connect(member1.port, "127.0.0.1");
  const headers = [
    `GET /raft/stream/${kind}/${from.toString(16)} HTTP/1.1`,
    "Host: x",
    "X-Server-Version: 3.6.16",
    "X-Min-Cluster-Version: 3.0.0",
    `X-Etcd-Cluster-Id: ${CLUSTER.toString(16)}`,
    `X-Raft-To: ${N1.toString(16)}`,
  ];
  socket.pause();
  socket.on("error", () => undefined);
  socket.write(`${headers.join("\r\n")}\r\n\r\n`);
  onTestFinished(() => void socket.destroy());
  return socket;
}

test("buffering for a peer that does not read is bounded, and further messages are dropped and reported", async () => {
  const clock = new ManualClock();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: ["http://127.0.0.1:1"] }] });
  openUnreadStream(member1, N2);
  await expect.poll(() => member1.network.streamsTo(N2), WAIT_OPTIONS).toEqual(["msgapp"]);
  const data = new Uint8Array(1024 * 1024);
  const largeAppend = (index: number) => append(index - 1, [{ type: EntryType.Normal, term: 2, index, data }]);
  for (let i = 1; i <= 120; i++) member1.network.send([largeAppend(i)]);
  expect(member1.network.pendingBytesTo(N2)).toBeGreaterThan(MAX_QUEUED_BYTES);
  expect(member1.network.pendingBytesTo(N2)).toBeLessThan(MAX_QUEUED_BYTES + 4 * data.length);
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
  // After the deadline, the connection is closed and its buffer is released.
  clock.advance(6000);
  expect(member1.network.streamsTo(N2)).toEqual([]);
  expect(member1.network.pendingBytesTo(N2)).toBe(0);
});

test("a proposal is sent together with the other messages of the same event-loop iteration", async () => {
  const [member1, member2] = await connectedPair();
  const proposal = message({ type: MessageType.Prop, entries: [entry(0)] });
  member1.network.send([heartbeat(1), proposal, heartbeat(2), proposal]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(4);
});

test("a proposal is sent immediately or dropped, so that it cannot arrive late at a peer that does not read", async () => {
  const clock = new ManualClock();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: ["http://127.0.0.1:1"] }] });
  const socket = openUnreadStream(member1, N2, "message");
  await expect.poll(() => member1.network.streamsTo(N2), WAIT_OPTIONS).toEqual(["message"]);
  const proposal = message({ type: MessageType.Prop, entries: [entry(0, 1024 * 1024)] });
  let sent = 0;
  // Send until the kernel's buffers are full.
  for (; member1.network.canSendNow(N2); sent++) member1.network.send([proposal]);
  expect(sent).toBeGreaterThan(0);
  const pendingBytesBefore = member1.network.pendingBytesTo(N2);
  member1.network.send([proposal]);
  expect(member1.network.pendingBytesTo(N2)).toBe(pendingBytesBefore);
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
  // The proposals in transit are abandoned, and the peer has sent nothing since. The connection is therefore closed,
  // which discards them.
  const closed = new Promise((resolve) => socket.once("close", resolve));
  member1.network.withdrawProposals();
  clock.advance(MAX_RESPONSE_MS);
  expect(member1.network.streamsTo(N2)).toEqual([]);
  socket.resume();
  await closed;
});

test("an abandoned proposal does not discard another one that is on its way to a responsive peer", async () => {
  const clock = new ManualClock();
  const [member1, member2] = await connectedPair({ clock });
  member1.network.send([message({ type: MessageType.Prop, entries: [entry(0)] })]);
  member1.network.withdrawProposals();
  expect(member1.network.streamsTo(N2)).toEqual(["msgapp", "message"]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(1);
  clock.advance(1);
  member2.network.send([append(0, [entry(1)], N1)]);
  await expect.poll(() => member1.handlers.received, WAIT_OPTIONS).toHaveLength(1);
  clock.advance(MAX_RESPONSE_MS);
  expect(member1.network.streamsTo(N2)).toEqual(["msgapp", "message"]);
});

test("a new connection attempt to a paused peer does not count as its response to a proposal", async () => {
  const clock = new ManualClock();
  const accepted: Socket[] = [];
  const paused = createTcpServer((socket) => accepted.push(socket.on("error", () => undefined)));
  await new Promise<void>((resolve) => paused.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void paused.close());
  const peerUrls = [`http://127.0.0.1:${String((paused.address() as AddressInfo).port)}`];
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls }] });
  openUnreadStream(member1, N2, "message");
  await expect.poll(() => member1.network.streamsTo(N2), WAIT_OPTIONS).toEqual(["message"]);
  member1.network.send([message({ type: MessageType.Prop, entries: [entry(0)] })]);
  // The first attempt times out after five seconds, which is before the proposal does.
  for (let step = 0; step < 70; step++) {
    await new Promise(setImmediate);
    clock.advance(100);
  }
  expect(member1.network.streamsTo(N2)).toEqual(["message"]);
  member1.network.withdrawProposals();
  expect(member1.network.streamsTo(N2)).toEqual([]);
  for (const socket of accepted) socket.destroy();
});

test("no more than 4096 small messages wait for one stream", async () => {
  const clock = new ManualClock();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: ["http://127.0.0.1:1"] }] });
  openUnreadStream(member1, N2);
  await expect.poll(() => member1.network.streamsTo(N2), WAIT_OPTIONS).toEqual(["msgapp"]);
  member1.network.send(Array.from({ length: 4097 }, (_, i) => append(i, [])));
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
});

test("a newly opened stream replaces the previous one, which is closed", async () => {
  const [member1, member2] = await connectedPair();
  const first = openUnreadStream(member1, N2);
  const closed = new Promise((resolve) => first.once("close", resolve));
  first.resume();
  await expect.poll(() => first.bytesRead, WAIT_OPTIONS).toBeGreaterThan(0);
  const second = openUnreadStream(member1, N2);
  second.resume();
  await closed;
  // The real peer's stream was replaced too. That peer redials and eventually gets its stream back.
  second.destroy();
  await waitUntilConnected(member1, member2);
  await expect
    .poll(() => {
      member1.network.send([append(0, [entry(1)])]);
      return member2.handlers.received.length;
    }, WAIT_OPTIONS)
    .toBeGreaterThan(0);
});

test("a stream that is silent for 5 s is closed and reopened", async () => {
  const clock = new ManualClock();
  const requests: ServerResponse[] = [];
  const silentServer = createServer((_request: IncomingMessage, response) => {
    response.writeHead(200, { "X-Server-Version": "3.6.16" });
    response.flushHeaders();
    requests.push(response);
  });
  await new Promise<void>((resolve) => silentServer.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void silentServer.close());
  onTestFinished(() => silentServer.closeAllConnections());
  const { port } = silentServer.address() as AddressInfo;
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: [`http://127.0.0.1:${port}`] }] });
  await expect.poll(() => member1.network.activeSinceMs(N2), WAIT_OPTIONS).toBeDefined();
  await expect.poll(() => requests, WAIT_OPTIONS).toHaveLength(2);
  clock.advance(4900);
  expect(member1.network.activeSinceMs(N2)).toBeDefined();
  clock.advance(1000);
  expect(member1.network.activeSinceMs(N2)).toBeUndefined();
  clock.advance(100);
  await expect.poll(() => requests.length, WAIT_OPTIONS).toBeGreaterThanOrEqual(4);
});

test("link heartbeats are sent three times in 5 s", async () => {
  const clock = new ManualClock();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: ["http://127.0.0.1:1"] }] });
  const socket = openUnreadStream(member1, N2);
  let received = "";
  socket.on("data", (chunk: Buffer) => {
    received += chunk.toString("latin1");
  });
  socket.resume();
  await expect.poll(() => received, WAIT_OPTIONS).toContain("\r\n\r\n");
  for (let beats = 1; beats <= 3; beats++) {
    clock.advance(1667);
    await expect.poll(() => received.split("\r\n\r\n")[1], WAIT_OPTIONS).toBe("1\r\n\0\r\n".repeat(beats));
  }
});

/** Starts a port that accepts connections but never responds, like a proxy in front of a member that is down. */
async function startSilentPort(): Promise<{ readonly url: string; readonly sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const server = createTcpServer((socket) => {
    socket.on("error", () => undefined).resume();
    sockets.push(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, sockets };
}

/** Waits until no more connections arrive, and returns their number. */
async function settledConnectionCount(sockets: readonly Socket[]): Promise<number> {
  for (let previousCount = -1; previousCount !== sockets.length;) {
    previousCount = sockets.length;
    for (let iteration = 0; iteration < 50; iteration++) await new Promise((resolve) => setImmediate(resolve));
  }
  return sockets.length;
}

test("an unresponsive peer is dialed over one connection at a time, and its queued messages are dropped", async () => {
  const clock = new ManualClock();
  const { url, sockets } = await startSilentPort();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: [url] }] });
  member1.network.send([heartbeat(1), append(0, []), heartbeat(2)]);
  await expect.poll(() => sockets, WAIT_OPTIONS).toHaveLength(1);
  expect(await settledConnectionCount(sockets)).toBe(1);
  expect(member1.handlers.unreachable).toEqual([]);
  // The attempt fails after 5 s of silence.
  clock.advance(6000);
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N2]);
  member1.network.send([heartbeat(3)]);
  await expect.poll(() => sockets, WAIT_OPTIONS).toHaveLength(2);
  expect(await settledConnectionCount(sockets)).toBe(2);
});

test("after a dial attempt hangs, the next attempt goes to the next URL", async () => {
  const clock = new ManualClock();
  const [first, second] = [await startSilentPort(), await startSilentPort()];
  await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: [first.url, second.url] }] });
  await expect.poll(() => first.sockets, WAIT_OPTIONS).toHaveLength(1);
  clock.advance(6000);
  await expect.poll(() => second.sockets, WAIT_OPTIONS).toHaveLength(1);
  expect(await settledConnectionCount(first.sockets)).toBe(1);
});

test("a peer that dials in is redialed immediately, even while an earlier attempt hangs", async () => {
  const clock = new ManualClock();
  const { url, sockets } = await startSilentPort();
  const member1 = await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: [url] }] });
  await expect.poll(() => sockets, WAIT_OPTIONS).toHaveLength(1);
  openUnreadStream(member1, N2);
  await expect.poll(() => sockets, WAIT_OPTIONS).toHaveLength(2);
  expect(await settledConnectionCount(sockets)).toBe(2);
});

test("a redial waits until 100 ms after the previous dial", async () => {
  const clock = new ManualClock();
  let dials = 0;
  const rejectingServer = createServer((_request, response) => {
    dials++;
    response.writeHead(404).end("error sender not found\n");
  });
  await new Promise<void>((resolve) => rejectingServer.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void rejectingServer.close());
  const { port } = rejectingServer.address() as AddressInfo;
  await TestMember.start(N1, { clock, peers: [{ id: N2, peerUrls: [`http://127.0.0.1:${port}`] }] });
  await expect.poll(() => dials, WAIT_OPTIONS).toBe(2);
  clock.advance(99);
  await new Promise((resolve) => setImmediate(resolve));
  expect(dials).toBe(2);
  await expect
    .poll(() => {
      clock.advance(1);
      return dials;
    }, WAIT_OPTIONS)
    .toBeGreaterThanOrEqual(4);
});

test("a removed member learns of its removal from a 410 response", async () => {
  const member2 = await TestMember.start(N2);
  member2.handlers.removedIds.add(N1);
  const member1 = await TestMember.start(N1, { peers: [member2.address] });
  await expect.poll(() => member1.handlers.wasRemoved, WAIT_OPTIONS).toBe(true);
});

test("a 410 response from another cluster does not count as a removal", async () => {
  let dials = 0;
  const otherClusterServer = createServer((_request, response) => {
    dials++;
    response.writeHead(410, { "X-Etcd-Cluster-Id": "1" }).end("removed member\n");
  });
  await new Promise<void>((resolve) => otherClusterServer.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void otherClusterServer.close());
  const { port } = otherClusterServer.address() as AddressInfo;
  const member1 = await TestMember.start(N1, { peers: [{ id: N2, peerUrls: [`http://127.0.0.1:${port}`] }] });
  await expect.poll(() => dials, WAIT_OPTIONS).toBeGreaterThan(2);
  expect(member1.handlers.wasRemoved).toBe(false);
});

test("two members that share a URL are distinguished by their IDs", async () => {
  const member1 = await TestMember.start(N1);
  const member2 = await TestMember.start(N2, { peers: [member1.address] });
  member1.network.addPeer(member2.address);
  // This learner is to replace the second member. It has the same URL and is not running yet.
  member1.network.addPeer({ id: N3, peerUrls: [member2.url] });
  await waitUntilConnected(member1, member2);
  member1.network.send([heartbeat(1), heartbeat(2, N3)]);
  await expect.poll(() => member1.handlers.unreachable, WAIT_OPTIONS).toEqual([N3]);
  expect(commits(member2.handlers.received)).toEqual([1]);
  expect(member1.network.activeSinceMs(N3)).toBeUndefined();
  expect(member1.handlers.wasRemoved).toBe(false);
});

test("after a process pause, a peer counts as seen only once it sends a message", async () => {
  const [member1, member2] = await connectedPair();
  expect(member1.network.isSeenSincePause(N2)).toBe(true);
  member1.network.afterPause();
  expect(member1.network.isSeenSincePause(N2)).toBe(false);
  member2.network.send([heartbeat(1, N1, N2)]);
  await expect.poll(() => member1.network.isSeenSincePause(N2), WAIT_OPTIONS).toBe(true);
});

test("a snapshot arrives complete, and is reported once and released once", async () => {
  const [member1, member2] = await connectedPair();
  const chunks = Array.from({ length: 200 }, (_, i) => new Uint8Array(64 * 1024).fill(i));
  const arrived: Buffer[] = [];
  member2.handlers.onSnapshot = async ({ snapshot }, body) => {
    expect(snapshot?.metadata.index).toBe(7);
    for await (const chunk of body) arrived.push(Buffer.from(chunk));
  };
  const body = snapshotBody(chunks);
  member1.network.sendSnapshot(snapshotMessage(), body);
  await expect.poll(() => member1.handlers.snapshotsSent, WAIT_OPTIONS).toEqual([{ id: N2, isDelivered: true }]);
  expect(Buffer.concat(arrived).equals(Buffer.concat(chunks))).toBe(true);
  expect(body.released).toBe(1);
  expect(member2.handlers.received).toEqual([]);
});

test("a slow snapshot receiver applies backpressure to the sender", async () => {
  const [member1, member2] = await connectedPair();
  let read = 0;
  const body = {
    ...snapshotBody([], 64 * 1024 * 1024),
    async *read() {
      for (; read < 64; read++) {
        await Promise.resolve();
        yield new Uint8Array(1024 * 1024);
      }
    },
  };
  const receiverReady = Promise.withResolvers<undefined>();
  member2.handlers.onSnapshot = async (_message, chunks) => {
    await receiverReady.promise;
    for await (const _ of chunks);
  };
  member1.network.sendSnapshot(snapshotMessage(), body);
  let previousChunksRead = -1;
  const isStalled = (): boolean => {
    const hasStalled = read > 0 && read === previousChunksRead;
    previousChunksRead = read;
    return hasStalled;
  };
  await expect.poll(isStalled, { timeout: 60_000, interval: 100 }).toBe(true);
  expect(read).toBeLessThan(32);
  receiverReady.resolve(undefined);
  await expect.poll(() => member1.handlers.snapshotsSent, WAIT_OPTIONS).toEqual([{ id: N2, isDelivered: true }]);
});

test.each([
  [
    "the data is shorter than announced",
    (member1: TestMember, _member2: TestMember) => {
      const body = snapshotBody([new Uint8Array(1000)], 2000);
      member1.network.sendSnapshot(snapshotMessage(), body);
      return body;
    },
  ],
  [
    "the receiver closes the connection during the transfer",
    (member1: TestMember, member2: TestMember) => {
      member2.handlers.onSnapshot = async (_message, chunks) => {
        for await (const _ of chunks) await member2.cut();
      };
      const body = snapshotBody(Array.from({ length: 500 }, () => new Uint8Array(64 * 1024)));
      member1.network.sendSnapshot(snapshotMessage(), body);
      return body;
    },
  ],
  [
    "the receiver's disk fails",
    (member1: TestMember, member2: TestMember) => {
      member2.handlers.onSnapshot = () => Promise.reject(new Error("ENOSPC"));
      const body = snapshotBody(Array.from({ length: 500 }, () => new Uint8Array(64 * 1024)));
      member1.network.sendSnapshot(snapshotMessage(), body);
      return body;
    },
  ],
  [
    "the peer is not known",
    (member1: TestMember, _member2: TestMember) => {
      const body = snapshotBody([new Uint8Array(10)]);
      member1.network.removePeer(N2);
      member1.network.sendSnapshot(snapshotMessage(), body);
      return body;
    },
  ],
  [
    "the network is closed meanwhile",
    (member1: TestMember, member2: TestMember) => {
      member2.handlers.onSnapshot = async (_message, chunks) => {
        for await (const _ of chunks) await member1.network.close();
      };
      const body = snapshotBody(Array.from({ length: 500 }, () => new Uint8Array(64 * 1024)));
      member1.network.sendSnapshot(snapshotMessage(), body);
      return body;
    },
  ],
])("a snapshot is reported as failed once, and released once, when %s", async (_name, transfer) => {
  const [member1, member2] = await connectedPair();
  const body = transfer(member1, member2);
  await expect.poll(() => member1.handlers.snapshotsSent, WAIT_OPTIONS).toEqual([{ id: N2, isDelivered: false }]);
  expect(body.released).toBe(1);
  expect(member1.bugs).toEqual([]);
  expect(member2.bugs).toEqual([]);
});

test("a receiver never mistakes a truncated snapshot for a complete one", async () => {
  const [member1, member2] = await connectedPair();
  const outcome = Promise.withResolvers<string>();
  member2.handlers.onSnapshot = async (_message, chunks) => {
    try {
      for await (const _ of chunks);
      outcome.resolve("whole");
    } catch (error) {
      outcome.resolve("cut");
      throw error;
    }
  };
  member1.network.sendSnapshot(snapshotMessage(), snapshotBody([new Uint8Array(100_000)], 200_000));
  expect(await outcome.promise).toBe("cut");
});

test("replies to an unknown sender go to the URLs that it advertised", async () => {
  const member2 = await TestMember.start(N2);
  const member1 = await TestMember.start(N1, { peers: [member2.address] });
  member2.handlers.unknownIds.add(N1);
  member1.network.send([heartbeat(1)]);
  await expect.poll(() => member2.handlers.received, WAIT_OPTIONS).toHaveLength(1);
  member2.network.send([heartbeat(2, N1, N2)]);
  await expect.poll(() => commits(member1.handlers.received), WAIT_OPTIONS).toEqual([2]);
  expect(member2.network.streamsTo(N1)).toEqual([]);
});

test.each([
  ["has a type that is only for local use", message({ type: MessageType.Hup })],
  [
    "has the ID of one of Raft's local storage threads as its sender",
    { ...heartbeat(1), from: 0xffff_ffff_ffff_ffffn },
  ],
  ["is for another member", heartbeat(1, N3)],
  ["comes from a removed member", heartbeat(1, N2, N3)],
  ["is a snapshot without its data", snapshotMessage()],
])("a message that %s is rejected", async (_name, invalidMessage) => {
  const member2 = await TestMember.start(N2);
  member2.handlers.removedIds.add(N3);
  expect(member2.network.deliver(invalidMessage)).toBeDefined();
  expect(member2.handlers.received).toEqual([]);
});

test("closing the network closes all streams, and a peer that is added later stays inactive", async () => {
  const [member1, member2] = await connectedPair();
  await member1.network.close();
  await expect.poll(() => member2.network.streamsTo(N1), WAIT_OPTIONS).toEqual([]);
  member1.network.send([heartbeat(1)]);
  member1.network.addPeer(member2.address);
  expect(member1.network.activeSinceMs(N2)).toBeUndefined();
});

test("a stream request has etcd's headers, and the ticket for records", async () => {
  const requestLines: string[] = [];
  const server = createServer((request, response) => {
    requestLines.push(`${request.method} ${request.url}`);
    const names = request.rawHeaders.filter((_, i) => i % 2 === 0);
    const values = request.rawHeaders.filter((_, i) => i % 2 === 1);
    for (const [i, name] of names.entries()) if (name.startsWith("X-")) requestLines.push(`${name}: ${values[i]}`);
    response.writeHead(404).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const member1 = await TestMember.start(N1, {
    clock: new ManualClock(),
    peers: [{ id: N2, peerUrls: [`http://127.0.0.1:${port}`] }],
  });
  await expect.poll(() => requestLines, WAIT_OPTIONS).toHaveLength(16);
  const headers = [
    "X-Server-From: 9ee4bcfe6709567f",
    "X-Server-Version: 3.6.16",
    "X-Min-Cluster-Version: 3.0.0",
    "X-Etcd-Cluster-Id: ddf4329fc855aa38",
    `X-Peerurls: ${member1.url}`,
    "X-Raft-To: c1dda8f7168399ba",
    `X-Kvorum-Ticket: ${member1.network.tickets.own}`,
  ];
  expect(requestLines.toSorted()).toEqual(
    [
      "GET /raft/stream/msgapp/9ee4bcfe6709567f",
      ...headers,
      "GET /raft/stream/message/9ee4bcfe6709567f",
      ...headers,
    ].toSorted(),
  );
});
