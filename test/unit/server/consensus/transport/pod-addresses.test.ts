import dns from "node:dns";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { nodeClock } from "#/server/lib/system/node-clock.ts";
import { clientTls } from "#/server/security/tls/tls-files.ts";
import { PeerClient } from "#/server/consensus/transport/peer-client.ts";
import {
  fixedLookup,
  MAX_ADDRESS_AGE_MS,
  PodAddresses,
  sourceAddress,
} from "#/server/consensus/transport/pod-addresses.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { N1, N2, N3, silentLogger, TestMember, waitUntilConnected } from "#/test/support/network/peer-member.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

const SUFFIX = "x-peers.pods.test";
const hostOf = (id: NodeId): string => `x-${id.toString(16)}.${SUFFIX}`;

/** Replaces DNS. A connection to a host without an answer hangs, like one to a pod's old address. */
function useDns(answers: Readonly<Record<string, string>>): void {
  const original = dns.lookup as (...args: unknown[]) => void;
  const lookup: ReturnType<typeof fixedLookup> = (host, options, callback) => {
    const address = answers[host];
    if (!host.endsWith(SUFFIX)) original(host, options, callback);
    else if (address !== undefined) fixedLookup(address)(host, options, callback);
  };
  const spy = vi.spyOn(dns, "lookup").mockImplementation(lookup as never);
  onTestFinished(() => spy.mockRestore());
}

function startPod(id: NodeId, host: string, podAddresses = new PodAddresses(SUFFIX, nodeClock)): Promise<TestMember> {
  // No dial ever times out on this clock, so a hanging one must be canceled.
  const clock = Object.assign(Object.create(nodeClock) as typeof nodeClock, {
    after: (ms: number, run: () => void) => nodeClock.after(ms > 1000 ? 1e9 : ms, run),
    every: () => ({ cancel: () => undefined }),
  });
  return TestMember.start(id, { host, podAddresses, clock });
}

function introduce(member: TestMember, ...peers: readonly TestMember[]): void {
  for (const { id, port } of peers) member.network.addPeer({ id, peerUrls: [`http://${hostOf(id)}:${String(port)}`] });
}

test("two restarted followers whose names resolve to their old addresses find each other through the leader", async () => {
  useDns({ [hostOf(N1)]: "127.0.0.11" });
  const leader = await startPod(N1, "127.0.0.11");
  const [first, second] = [await startPod(N2, "127.0.0.12"), await startPod(N3, "127.0.0.13")];
  introduce(leader, first, second);
  introduce(first, leader, second);
  await waitUntilConnected(leader, first);
  introduce(second, leader, first);
  await waitUntilConnected(leader, second);
  await waitUntilConnected(first, second);
  await expect.poll(() => second.network.unlinkedPeers([N1, N2, N3])).toEqual([]);
});

test("a member waits for a link to a peer that the leader is in contact with, but not for a dead one", async () => {
  useDns({ [hostOf(N1)]: "127.0.0.11" });
  const leader = await startPod(N1, "127.0.0.11");
  const [first, second] = [await startPod(N2, "127.0.0.12"), await startPod(N3, "127.0.0.13")];
  first.handlers.unknownIds.add(N3);
  introduce(leader, first, second);
  introduce(first, leader, second);
  expect(first.network.unlinkedPeers([N1, N2, N3])).toEqual([N1, N3]);
  await expect.poll(() => first.network.unlinkedPeers([N1, N2, N3])).toEqual([]);
  introduce(second, leader, first);
  await expect.poll(() => second.network.unlinkedPeers([N1, N2, N3])).toEqual([N2]);
});

test.each([
  ["nothing listens", "127.0.0.14"],
  ["another member listens", "127.0.0.13"],
])("a member returns to DNS if %s at the learned address", async (_case, wrongAddress) => {
  useDns({ [hostOf(N2)]: "127.0.0.12" });
  const addresses = new PodAddresses(SUFFIX, nodeClock);
  const [member, peer] = [await startPod(N1, "127.0.0.11", addresses), await startPod(N2, "127.0.0.12")];
  await TestMember.start(N3, { host: "127.0.0.13" }, peer.port);
  addresses.learn([`http://${hostOf(N2)}:2380`], wrongAddress);
  introduce(peer, member);
  introduce(member, peer);
  await waitUntilConnected(member, peer);
});

test("TLS verifies the host name at a learned address, and an address with another name's certificate is forgotten", async () => {
  useDns({});
  const ca = await TestCA.make(tempFolder(), "peers");
  const files = await ca.issue("peer", [hostOf(N2)]);
  const tls = clientTls({ ...files, trustedCaFile: ca.caFile }, silentLogger);
  const server = { cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) };
  const { port } = await TestMember.start(N2, { host: "127.0.0.12", tls: { server, client: tls } });
  const podAddresses = new PodAddresses(SUFFIX, nodeClock);
  const client = new PeerClient({ tls, podAddresses, clock: nodeClock, dialTimeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const call = (id: NodeId): ReturnType<PeerClient["call"]> => {
    const url = `https://${hostOf(id)}:${String(port)}`;
    podAddresses.learn([url], "127.0.0.12");
    return client.call({ method: "GET", url, path: "/raft/probing", headers: {}, timeoutMs: 60_000 });
  };
  expect((await call(N2)).status).toBe(200);
  await expect(call(N3)).rejects.toThrow(hostOf(N3));
  expect([podAddresses.addressOf(hostOf(N2)), podAddresses.addressOf(hostOf(N3))]).toEqual(["127.0.0.12", undefined]);
});

test("only a valid address of one of the cluster's pods is learned, and only for a limited time", () => {
  const clock = new ManualClock();
  const addresses = new PodAddresses(SUFFIX, clock);
  expect(addresses.learn(["https://etcd-0.example.test:2380"], "10.0.0.7")).toBe(false);
  expect(addresses.learn([`https://${hostOf(N1)}:2380`], "example.test")).toBe(false);
  expect(addresses.learn([`https://${hostOf(N1)}:2380`], "10.0.0.7")).toBe(true);
  addresses.forget(hostOf(N1), "10.0.0.6");
  expect(addresses.addressOf(hostOf(N1))).toBe("10.0.0.7");
  clock.advance(MAX_ADDRESS_AGE_MS);
  expect(addresses.addressOf(hostOf(N1))).toBeUndefined();
});

test.each([
  ["::ffff:10.0.0.7", "::ffff:10.0.0.8", "10.0.0.7"],
  ["fd00::7", "fd00::8", "fd00::7"],
  ["::ffff:127.0.0.6", "::ffff:10.0.0.8", undefined],
  ["10.0.0.8", "10.0.0.8", undefined],
])("a connection from %s to %s shows the peer's address as %s", (remoteAddress, localAddress, expected) => {
  expect(sourceAddress({ remoteAddress, localAddress })).toBe(expected);
});

test.each([
  ["a load balancer's name", `balancer.${SUFFIX}`],
  ["an IP address", "127.0.0.12"],
])("a pod of another site is reached at %s, and must prove the name in its peer URL", async (_kind, host) => {
  useDns({ [`balancer.${SUFFIX}`]: "127.0.0.12" });
  const ca = await TestCA.make(tempFolder(), "peers");
  const files = await ca.issue("peer", [hostOf(N2)]);
  const tls = clientTls({ ...files, trustedCaFile: ca.caFile }, silentLogger);
  const server = { cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) };
  const { port } = await TestMember.start(N2, { host: "127.0.0.12", tls: { server, client: tls } });
  const podAddresses = new PodAddresses("y-peers.pods.test", nodeClock, `${hostOf(N2)}=${host},${hostOf(N3)}=${host}`);
  const client = new PeerClient({ tls, podAddresses, clock: nodeClock, dialTimeoutMs: 2000 });
  onTestFinished(() => client.close());
  const call = (id: NodeId): ReturnType<PeerClient["call"]> => {
    const url = `https://${hostOf(id)}:${String(port)}`;
    return client.call({ method: "GET", url, path: "/raft/probing", headers: {}, timeoutMs: 60_000 });
  };
  expect((await call(N2)).status).toBe(200);
  await expect(call(N3)).rejects.toThrow(/certificate/);
});
