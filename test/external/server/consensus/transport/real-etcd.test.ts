import { fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { ensureSelfSignedCertificate } from "#/server/security/x509/self-signed.ts";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { ETCD } from "#/tools/programs/etcd-binaries.ts";
import { serverOptions } from "#/test/support/tls/tls-port.ts";
import { memberId } from "#/server/member/data-dir/bootstrap/member-id.ts";
import { decodeConfChange } from "#/server/lib/proto/raft-codec-confchange.ts";
import { ConfChangeType, EntryType, MessageType, type Entry, type Message } from "#/server/lib/proto/raft-message.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { entryOfConfChange, leaveJointChange } from "#/server/consensus/raft/conf-change.ts";
import { PeerClient, type PeerTls } from "#/server/consensus/transport/peer-client.ts";
import { peerCalls } from "#/server/consensus/transport/peer-calls.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import {
  message,
  N1,
  RecordingHandlers,
  silentLogger,
  TestMember,
  type TestMemberOptions,
} from "#/test/support/network/peer-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";

/** A timeout that is long enough for any call, even on a slow machine. */
const CALL_TIMEOUT_MS = 30_000;
const WAIT_OPTIONS = { timeout: 60_000, interval: 20 };

function createPeerCalls(clusterId?: bigint, tls?: PeerTls) {
  const client = new PeerClient({ tls, clock: nodeClock, dialTimeoutMs: CALL_TIMEOUT_MS });
  return peerCalls({ client, clock: nodeClock, clusterId });
}

test("real etcd accepts Kvorum's peer calls, and Kvorum parses its responses", async () => {
  const etcd = await startEtcd(tempFolder());
  const urls = [etcd.peerUrl];
  const id = memberId(urls, "etcd-cluster");
  etcd.etcdctl("put", "a", "1");
  // A new member starts serving before it has determined the cluster version and the storage version.
  const expectedVersions = { etcdserver: ETCD.slice(1), etcdcluster: "3.6.0", storage: "3.6.0" };
  await expect.poll(() => createPeerCalls().version(urls, CALL_TIMEOUT_MS)).toEqual(expectedVersions);
  const { clusterId, members } = await createPeerCalls().members(urls, CALL_TIMEOUT_MS);
  expect(members).toEqual([{ id, name: "default", peerUrls: urls, clientUrls: [etcd.clientUrl], isLearner: false }]);
  expect(await createPeerCalls().downgradeEnabled(urls, CALL_TIMEOUT_MS)).toBe(false);
  await expect(createPeerCalls().promote(urls, 5n, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "member-not-found",
  });
  await expect(createPeerCalls().promote(urls, id, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "member-not-learner",
  });
  const hash = await createPeerCalls(clusterId).hashKv(urls, 0, CALL_TIMEOUT_MS);
  expect(hash).toMatchObject({ revision: 2, hashRevision: 2 });
  const etcdctlOutput: unknown = JSON.parse(etcd.etcdctl("endpoint", "hashkv", "-w", "json"));
  expect(etcdctlOutput).toMatchObject([{ HashKV: { hash: hash.hash } }]);
  await expect(createPeerCalls(clusterId).hashKv(urls, 99, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "future-revision",
  });
  await expect(createPeerCalls(5n).hashKv(urls, 0, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "cluster-id-mismatch",
  });
  const lease = BigInt(`0x${must(/lease ([0-9a-f]+)/.exec(etcd.etcdctl("lease", "grant", "60"))?.[1])}`);
  etcd.etcdctl("put", "leased", "x", `--lease=${lease.toString(16)}`);
  expect(await createPeerCalls().renewLease(urls, lease, CALL_TIMEOUT_MS)).toBe(60);
  await expect(createPeerCalls(clusterId).renewLeases(urls, [lease], CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "not-capable",
  });
  const timeToLive = await createPeerCalls().leaseTimeToLive(urls, lease, true, CALL_TIMEOUT_MS);
  expect(timeToLive).toMatchObject({ id: lease, grantedTtl: 60 });
  expect(timeToLive.keys.map((key) => Buffer.from(key).toString())).toEqual(["leased"]);
  await expect(createPeerCalls().renewLease(urls, 77n, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "lease-not-found",
  });
  await expect(createPeerCalls().leaseTimeToLive(urls, 77n, false, CALL_TIMEOUT_MS)).rejects.toMatchObject({
    fault: "lease-not-found",
  });
});

test("real etcd rejects a joint change that is posted to it, which it would panic on", async () => {
  const etcd = await startEtcd(tempFolder());
  const { clusterId, members } = await createPeerCalls().members([etcd.peerUrl], CALL_TIMEOUT_MS);
  const leader = must(members[0]);
  const sender = await TestMember.start(N1, { makeHandlers: (id) => new RecordingHandlers(id, clusterId) });
  sender.network.addRemote(leader.id, leader.peerUrls);
  const change = { ...leaveJointChange, changes: [{ type: ConfChangeType.AddLearnerNode, nodeId: N1 }] };
  sender.network.send([message({ type: MessageType.Prop, to: leader.id, entries: [entryOfConfChange(change)] })]);
  await expect.poll(() => sender.handlers.unreachable, { timeout: 10_000 }).toEqual([leader.id]);
  expect(etcd.etcdctl("put", "a", "1")).toContain("OK");
});

/** Responds to appends like a follower that starts with an empty log, and records the entries. */
class Learner extends RecordingHandlers {
  readonly entries: Entry[] = [];
  respond: (reply: Message) => void = () => undefined;

  override onMessage(received: Message): void {
    super.onMessage(received);
    const { type, from, to, term, index, commit, context } = received;
    const reply = { from: to, to: from, term };
    if (type === MessageType.Heartbeat) {
      this.respond(message({ ...reply, type: MessageType.HeartbeatResp, context }));
    } else if (type === MessageType.App && index > this.entries.length) {
      const rejectHint = this.entries.length;
      this.respond(message({ ...reply, type: MessageType.AppResp, index, reject: true, rejectHint }));
    } else if (type === MessageType.App) {
      this.entries.splice(index, Infinity, ...received.entries);
      this.respond(message({ ...reply, type: MessageType.AppResp, index: this.entries.length, commit }));
    }
  }
}

/** The peer TLS settings: flags for etcd and options for the test member. */
interface PeerTlsSetup {
  readonly flags: readonly string[];
  readonly tls: TestMemberOptions["tls"];
}

async function mutualTls(): Promise<PeerTlsSetup> {
  const folder = tempFolder();
  const ca = await TestCA.make(folder, "peers");
  const trustedCaFile = ca.caFile;
  const [etcdCertificate, kvorumCertificate] = [
    await ca.issue("etcd", ["127.0.0.1"]),
    await ca.issue("us", ["127.0.0.1"]),
  ];
  const files = { ...kvorumCertificate, trustedCaFile, clientCertAuth: true };
  return {
    flags: [
      `--peer-cert-file=${etcdCertificate.certFile}`,
      `--peer-key-file=${etcdCertificate.keyFile}`,
      `--peer-trusted-ca-file=${trustedCaFile}`,
      "--peer-client-cert-auth",
    ],
    tls: { server: serverOptions(files), client: clientTls(files, silentLogger) },
  };
}

async function autoTls(): Promise<PeerTlsSetup> {
  const options = {
    folder: tempFolder(),
    hosts: ["127.0.0.1"],
    validityYears: 1,
    clock: nodeClock,
    logger: silentLogger,
  };
  const files = await ensureSelfSignedCertificate(options);
  const client = clientTls(files, silentLogger, { isVerified: false });
  return { flags: ["--peer-auto-tls"], tls: { server: serverOptions(files), client } };
}

test.each<[string, () => Promise<PeerTlsSetup>]>([
  ["without TLS", () => Promise.resolve({ flags: [], tls: undefined })],
  ["with mutual TLS", mutualTls],
  ["with self-signed certificates", autoTls],
])(
  "a real etcd leader opens streams to a Kvorum learner, receives its responses and sends its whole log, %s",
  async (_name, createTlsSetup) => {
    const { flags, tls } = await createTlsSetup();
    const etcd = await startEtcd(tempFolder(), ...flags);
    const etcdCalls = createPeerCalls(undefined, tls?.client);
    const { clusterId, members } = await etcdCalls.members([etcd.peerUrl], CALL_TIMEOUT_MS);
    const leader = must(members[0]);
    etcd.etcdctl("put", "foo", "bar");
    // The member binds its port before it is added, so that the leader finds a listener.
    const join = async (url: string): Promise<bigint> => {
      etcd.etcdctl("member", "add", "us", "--learner", "--peer-urls", url);
      const added = (await etcdCalls.members([etcd.peerUrl], CALL_TIMEOUT_MS)).members.find(
        ({ isLearner }) => isLearner,
      );
      expect(added?.peerUrls).toEqual([url]);
      return must(added).id;
    };
    const member = await TestMember.start(join, {
      makeHandlers: (id) => new Learner(id, clusterId),
      ...(tls && { tls }),
    });
    const learner = member.handlers as Learner;
    learner.respond = (reply) => {
      member.network.send([reply]);
    };
    member.network.addPeer(leader);
    await expect.poll(() => member.network.streamsTo(leader.id), WAIT_OPTIONS).toEqual(["msgapp", "message"]);
    await expect.poll(() => learner.entries.length, WAIT_OPTIONS).toBeGreaterThanOrEqual(6);
    const [first, empty, ...rest] = learner.entries;
    expect(first).toMatchObject({ type: EntryType.ConfChange, term: 1, index: 1 });
    const change = decodeConfChange(must(first?.data));
    expect(change).toMatchObject({ id: 0n, nodeId: leader.id });
    expect(Buffer.from(change.context ?? "").toString()).toBe(
      `{"id":${String(leader.id)},"peerURLs":["${etcd.peerUrl}"],"name":"default"}`,
    );
    expect(empty).toEqual({ type: EntryType.Normal, term: 2, index: 2, data: undefined });
    const kinds = rest.map(({ type, data }) =>
      type === EntryType.Normal && data
        ? Object.entries(fromBinary(InternalRaftRequestSchema, data))
            .filter(([name, value]) => !name.startsWith("$") && name !== "header" && typeof value === "object")
            .map(([name]) => name)
            .join()
        : "change",
    );
    expect(kinds.slice(0, 4).toSorted((a, b) => a.localeCompare(b))).toEqual(
      ["change", "clusterMemberAttrSet", "clusterVersionSet", "put"].toSorted((a, b) => a.localeCompare(b)),
    );
    expect(learner.entries.map(({ index }) => index)).toEqual(learner.entries.map((_, i) => i + 1));
    // Later entries arrive over the same streams. Most use the compact framing, in which the receiver infers the term
    // and index.
    const previousEntryCount = learner.entries.length;
    for (let i = 0; i < 5; i++) etcd.etcdctl("put", `k${String(i)}`, "v");
    await expect.poll(() => learner.entries.length, WAIT_OPTIONS).toBe(previousEntryCount + 5);
    expect(member.network.activeSinceMs(leader.id)).toBeDefined();
    expect(member.bugs).toEqual([]);
  },
);
