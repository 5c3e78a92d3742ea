import { once } from "node:events";
import { connect } from "node:http2";
import { gunzipSync } from "node:zlib";
import { Profile } from "pprof-format";
import { expect, test } from "vitest";
import type { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { withNodeOptions } from "#/test/support/processes/node-options.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";

const SECRET = "s3cr3t";

async function startMember(...flags: string[]) {
  return (await startCluster({ binary: serverBinary("kvorum"), size: 1, flags })).member(0);
}

const statusOf = async (url: string) => (await fetch(url)).status;

/** Returns a profile's type, and its samples with the names of their stacks. */
async function fetchProfile(url: string) {
  const response = await fetch(url);
  expect(response.status).toBe(200);
  const bytes = gunzipSync(await response.arrayBuffer());
  expect(bytes.includes(SECRET)).toBe(false);
  const profile = Profile.decode(bytes);
  const text = (index: number | bigint) => profile.stringTable.strings[Number(index)];
  const nameOf = (locationId: number | bigint) => {
    const { functionId } = profile.location.find(({ id }) => id === locationId)!.line[0];
    return text(profile.function.find(({ id }) => id === functionId)!.name);
  };
  const samples = profile.sample.map(({ locationId, value }) => ({
    stack: locationId.map(nameOf).join(" < "),
    amount: Number(value.at(-1)),
  }));
  const sum = (pattern: RegExp) => samples.reduce((total, s) => total + (pattern.test(s.stack) ? s.amount : 0), 0);
  const typeName = ({ type, unit }) => `${text(type)}/${text(unit)}`;
  return { types: profile.sampleType.map(typeName), period: typeName(profile.periodType), sum };
}

async function whileWriting<T>(client: EtcdClient, task: Promise<T>): Promise<T> {
  const state = { isDone: false };
  const write = async () => {
    while (!state.isDone) await client.put(SECRET, SECRET);
  };
  const writers = Array.from({ length: 50 }, write);
  return (await Promise.all([task.finally(() => (state.isDone = true)), ...writers]))[0];
}

test("a CPU profile of the built member names the functions that serve its load, and no key or value", async () => {
  const { client, clientUrl } = await startMember("--enable-pprof");
  const { types, sum } = await whileWriting(client, fetchProfile(`${clientUrl}/debug/pprof/profile?seconds=3`));
  expect(types).toEqual(["samples/count", "cpu/nanoseconds"]);
  expect(sum(/#applyRequest:\d+ < .*#drain:/)).toBeGreaterThan(0);
  expect(sum(/\(idle\)/)).toBe(0);
});

test("a heap profile shows the memory that stays in use", async () => {
  const { client, clientUrl } = await startMember("--enable-pprof");
  await client.put(SECRET, SECRET);
  const before = await fetchProfile(`${clientUrl}/debug/pprof/heap`);
  for (let batch = 0; batch < 150; batch++)
    await Promise.all(Array.from({ length: 200 }, () => client.call(Lease.method.leaseGrant, { TTL: 3600n }, 60_000)));
  const { types, sum } = await fetchProfile(`${clientUrl}/debug/pprof/heap`);
  expect(types).toEqual(["inuse_space/bytes"]);
  expect(sum(/grant/i)).toBeGreaterThan(before.sum(/grant/i));
  expect(sum(/^\(buffers outside the heap\)$/)).toBeGreaterThan(0);
});

test("each of a continuous profiler's CPU profiles covers only its own time", async () => {
  const { client, clientUrl } = await startMember("--enable-pprof");
  const url = `${clientUrl}/debug/pprof/profile?seconds=2`;
  await fetchProfile(url);
  expect((await whileWriting(client, fetchProfile(url))).sum(/#applyRequest:/)).toBeGreaterThan(0);
  expect((await fetchProfile(url)).sum(/#applyRequest:/)).toBe(0);
});

test("the heap is also served under the names that continuous profilers use, and as text", async () => {
  const { clientUrl } = await startMember("--enable-pprof");
  const allocs = await fetchProfile(`${clientUrl}/debug/pprof/allocs`);
  expect(allocs).toMatchObject({ types: ["inuse_space/bytes"], period: "space/bytes" });
  const response = await fetch(`${clientUrl}/debug/pprof/heap?debug=1`);
  expect(response.headers.get("content-type")).toBe("text/plain; charset=utf-8");
  expect(await response.text()).toMatch(/^heap profile: \d+ bytes.*^\d+ bytes\n#\t\(buffers outside the heap\)/ms);
});

test.each([
  ["HTTP/1.1", "0"],
  ["HTTP/1.1", "1"],
  ["HTTP/2", "0"],
])("a CPU profile ends when its %s client disconnects, with %s I/O threads", async (protocol, threads) => {
  const { clientUrl } = await startMember("--enable-pprof", `--io-threads=${threads}`);
  const path = "/debug/pprof/profile?seconds=";
  const client = new AbortController();
  const session = connect(clientUrl);
  const request = () =>
    protocol === "HTTP/2"
      ? once(
          session.request({ ":path": `${path}300` }, { signal: client.signal }).on("error", () => undefined),
          "response",
        )
      : fetch(`${clientUrl}${path}300`, { signal: client.signal });
  // One of the two gets the profiler, and the other is refused.
  await Promise.race([request(), request()]);
  expect(await statusOf(`${clientUrl}${path}1`)).toBe(500);
  client.abort();
  await expect.poll(() => statusOf(`${clientUrl}${path}1`)).toBe(200);
  session.destroy();
});

test.each([
  ["--log-level=info", 404],
  ["--log-level=debug", 200],
  ["--enable-pprof", 200],
])("with %s, the client port responds with %d, and no other port has profiles", async (flag, status) => {
  const metricsUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const { clientUrl, peerUrl } = await startMember(flag, `--listen-metrics-urls=${metricsUrl}`);
  const statuses = [clientUrl, metricsUrl, peerUrl].map((url) => statusOf(`${url}/debug/pprof/heap`));
  expect(await Promise.all(statuses)).toEqual([status, 404, 404]);
});

test("a leader refuses profiles if its heap is too large for its election timeout, and a follower serves them", async () => {
  // A short election timeout would make the test depend on the machine, so the heap grows instead.
  const ballast = "globalThis.ballast=Array.from({length:300},()=>Array(2**17).fill(0.5))";
  const options = withNodeOptions(`--import=data:text/javascript,${ballast}`);
  const flags = ["--enable-pprof"];
  const wrapper = () => options;
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 2, flags, wrapper });
  const statuses = async () => {
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;
    const paths = [`${leader.clientUrl}/debug/pprof/profile?seconds=1`, `${leader.clientUrl}/debug/pprof/heap`];
    return Promise.all([...paths, `${follower.clientUrl}/debug/pprof/heap`].map(statusOf));
  };
  await expect.poll(statuses).toEqual([503, 503, 200]);
});

test("the gRPC proxy serves profiles on its client port, and not on its metrics port", async () => {
  const [address, metricsAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const { clientUrl } = await startMember();
  const flags = [`--endpoints=${clientUrl}`, `--listen-addr=${address}`, `--metrics-addr=http://${metricsAddress}`];
  const proxy = startProcess([...serverBinary("kvorum").command, "grpc-proxy", "start", "--enable-pprof", ...flags]);
  await proxy.logged("started gRPC proxy");
  expect((await fetchProfile(`http://${address}/debug/pprof/profile?seconds=1`)).types).toEqual([
    "samples/count",
    "cpu/nanoseconds",
  ]);
  expect((await fetchProfile(`http://${address}/debug/pprof/heap`)).sum(/./)).toBeGreaterThan(0);
  expect(await statusOf(`http://${metricsAddress}/debug/pprof/heap`)).toBe(404);
});
