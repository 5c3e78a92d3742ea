import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { KV, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { callFrames, GREETING, postRequest, rawCall, type RawCall } from "#/test/support/network/greedy-host.ts";
import { FRAME, frame } from "#/test/support/network/http2-frames.ts";
import { processCpuSeconds, processMemory } from "#/test/support/processes/process-stats.ts";
import { KEY, MEGABYTE, putLarge } from "./greedy-clients.ts";
import { reportedMemoryLimit, smallMemoryMib } from "#/test/support/processes/reported-memory-limit.ts";

const MIB = 1024 * 1024;
/** The threads' own heaps and rings, their side of thousands of connections, and the noise of garbage collection. */
const ALLOWANCE_MIB = 150;

/**
 * Opens connections, sends its input on each, and reads nothing. With loopback's segment size, the kernel would buffer
 * megabytes for each, and Node cannot set that size. The member is paused while they send, so all input arrives at once.
 */
const CLIENTS = `
import http.client, os, resource, signal, socket, sys, time
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
parent, request, clients = os.getppid(), sys.stdin.buffer.read(), []
for _ in range(int(sys.argv[2])):
    client = socket.socket()
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.bind(("127.0.0.2", 0))
    client.connect(("127.0.0.1", int(sys.argv[1])))
    clients.append(client)
# These bytes show the protocol, and end the setup of the connection.
for client in clients: client.send(request[:3])
# The member accepts connections in order, so it responds on a later one only after it has accepted these.
last = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]))
last.request("GET", "/version")
last.getresponse()
os.kill(int(sys.argv[3]), signal.SIGSTOP)
for client in clients:
    try: client.send(request[3:], socket.MSG_DONTWAIT)
    except OSError: pass
os.kill(int(sys.argv[3]), signal.SIGCONT)
print("sent", flush=True)
while os.getppid() == parent: time.sleep(1)
`;

async function stall(member: ClusterMember, connections: number, request: Uint8Array): Promise<void> {
  const args = ["-c", CLIENTS, new URL(member.clientUrl).port, String(connections), String(member.pid)];
  const clients = spawn("python3", args, { stdio: ["pipe", "pipe", "inherit"] });
  atEnd(() => clients.kill("SIGKILL"));
  void member.ended().then(() => clients.kill("SIGKILL"));
  clients.stdin.end(request);
  await once(clients.stdout, "data");
}

/** Returns a call on a new connection whose flow control holds nothing back. */
function withOpenWindows(call: RawCall): Uint8Array {
  const initialWindow = frame(FRAME.settings, 0, 0, Buffer.from("000440000000", "hex"));
  const connectionWindow = frame(FRAME.window, 0, 0, Buffer.from("40000000", "hex"));
  return Buffer.concat([GREETING, initialWindow, connectionWindow, callFrames(1, call)]);
}

async function watchAndWrite(member: ClusterMember, watchers: number, request: Uint8Array): Promise<void> {
  await stall(member, watchers, request);
  const metrics = async (): Promise<string> => (await fetch(`${member.clientUrl}/metrics`)).text();
  await expect.poll(metrics, { interval: 500 }).toContain(`mvcc_watcher_total ${String(watchers)}\n`);
  for (let count = 0; count < 40; count++) {
    await member.client.put("key", "x".repeat(10_000), 60_000);
    await untilIdle(member.pid, 20);
  }
}

const LOADS: Readonly<Record<string, (member: ClusterMember) => Promise<void>>> = {
  "3,500 watchers"(member) {
    const watch = rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value: { key: KEY } } });
    return watchAndWrite(member, 3500, withOpenWindows(watch));
  },
  async "500 ranges of 1 MB"(member) {
    await putLarge(member.client, 1);
    const range = rawCall(KV.method.range, { key: KEY });
    await stall(member, 500, Buffer.concat([withOpenWindows(range), frame(FRAME.data, 1, 1, new Uint8Array())]));
  },
  async "4 JSON ranges of 20 MB"(member) {
    for (let count = 0; count < 20; count++) await member.client.put(`k${String(count)}`, "x".repeat(MEGABYTE), 60_000);
    await stall(member, 4, postRequest("/v3/kv/range", `{"key":"aw==","range_end":"bA=="}`));
  },
  async "500 snapshots"(member) {
    await putLarge(member.client, 10);
    const snapshot = withOpenWindows(rawCall(Maintenance.method.snapshot, {}));
    await stall(member, 500, Buffer.concat([snapshot, frame(FRAME.data, 1, 1, new Uint8Array())]));
  },
  "3,000 half-sent requests": (member) =>
    stall(member, 3000, postRequest("/v3/kv/put", `{"value":"${"A".repeat(MEGABYTE / 4)}`, MEGABYTE)),
};

/** Waits for a period in which the process uses almost no CPU time. */
async function untilIdle(pid: number, periodMs: number): Promise<void> {
  for (let before = -1; processCpuSeconds(pid) - before > periodMs / 10_000; await sleep(periodMs))
    before = processCpuSeconds(pid);
}

/** Returns the peak of a member's anonymous memory under a load, in MiB. */
async function peakMebibytes(
  threads: number,
  applyLoad: (member: ClusterMember) => Promise<void>,
  limitMib = 512,
): Promise<number> {
  const flags = [`--io-threads=${threads}`];
  const wrapper = () => reportedMemoryLimit(limitMib);
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, flags, wrapper });
  const member = cluster.member(0);
  let peakBytes = 0;
  const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, processMemory(member.pid).anonymous)), 20);
  try {
    await applyLoad(member);
    await untilIdle(member.pid, 1000);
    await member.client.range({ key: KEY, countOnly: true }, 60_000);
  } finally {
    clearInterval(sampler);
  }
  await member.kill();
  return peakBytes / MIB;
}

test.each(Object.entries(LOADS))("%s that stall stay in the same budget with I/O threads", async (_, applyLoad) => {
  const withoutThreads = await peakMebibytes(0, applyLoad);
  const withThreads = await peakMebibytes(2, applyLoad);
  console.log(`${withoutThreads.toFixed(0)} MiB without threads, ${withThreads.toFixed(0)} MiB with two`);
  expect(withThreads).toBeLessThan(withoutThreads + ALLOWANCE_MIB);
});

// Far from the limit, garbage makes this load's peak vary by 150 MiB, so two runs cannot be compared.
test("1,000 JSON watchers that stall fit a small member with I/O threads", async () => {
  const limitMib = smallMemoryMib(2);
  const request = postRequest("/v3/watch", `{"create_request":{"key":"a2V5"}}`);
  expect(await peakMebibytes(2, (member) => watchAndWrite(member, 1000, request), limitMib)).toBeLessThan(limitMib);
});
