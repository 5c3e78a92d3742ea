import { readFileSync } from "node:fs";
import { connect, type ClientHttp2Session } from "node:http2";
import { setTimeout as sleep } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import { expect, onTestFinished, test } from "vitest";
import { MessageReader } from "#/server/api/grpc/message-reader.ts";
import { Compare_CompareTarget, KV, Maintenance, Watch, WatchResponseSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { GreedyHost, rawCall } from "#/test/support/network/greedy-host.ts";
import { processCpuSeconds, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";
import {
  DEFERRABLE_LOADS,
  NON_DEFERRABLE_LOADS,
  KEY,
  MEGABYTE,
  putLarge,
  SMALL_MACHINE,
  WATCH,
} from "./greedy-clients.ts";

/**
 * The maximum growth of the member's memory. It covers the memory that a member on `SMALL_MACHINE` may use for its
 * clients. It also covers uncollected garbage, because the simulated memory limit does not apply to V8's heap.
 */
const MAX_GROWTH_MEGABYTES = 500;
/**
 * The maximum time for which a busy member is observed. It is measured in the member's CPU time, so that the test
 * observes as much work on a loaded machine as on an idle one.
 */
const OBSERVED_CPU_SECONDS = 10;

async function startSmallMember(greedyAddress?: string, wrapper = SMALL_MACHINE) {
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    wrapper: () => wrapper,
  });
  const [member] = cluster.members;
  if (!member) throw new Error("the cluster has no member");
  const host = new GreedyHost(member.clientUrl, greedyAddress);
  onTestFinished(() => host.disconnect());
  return { member, host };
}

/** Returns a process's peak memory until it becomes idle or has used `OBSERVED_CPU_SECONDS` of CPU time. */
async function measurePeakMemory(pid: number): Promise<number> {
  const start = processCpuSeconds(pid);
  const cpuSamples: number[] = [];
  let peakBytes = 0;
  for (;;) {
    await sleep(100);
    peakBytes = Math.max(peakBytes, processMemory(pid).anonymous);
    const seconds = processCpuSeconds(pid) - start;
    if (seconds > OBSERVED_CPU_SECONDS || seconds - (cpuSamples.at(-4) ?? -1) < 0.03) return peakBytes;
    cpuSamples.push(seconds);
  }
}

test.each(Object.entries(DEFERRABLE_LOADS))(
  "%s do not exhaust a member's memory, and other clients are still served",
  async (_, applyLoad) => {
    const { member, host } = await startSmallMember();
    const before = processMemory(member.pid).anonymous;
    await applyLoad(host, member.client);
    expect(((await measurePeakMemory(member.pid)) - before) / MEGABYTE).toBeLessThan(MAX_GROWTH_MEGABYTES);
    await member.client.range({ key: KEY }, 60_000);
    expect(readFileSync(member.logPath, "utf8")).not.toContain(`"level":"error"`);
  },
);

test.each(Object.entries(NON_DEFERRABLE_LOADS))(
  "%s make the member close the client host's connections before it runs out of memory",
  async (_, applyLoad) => {
    const { member, host } = await startSmallMember();
    const before = processMemory(member.pid).anonymous;
    await applyLoad(host, member.client);
    await member.logged(`"remote-host":"127.0.0.2"`, 60_000);
    expect((processMemory(member.pid).anonymous - before) / MEGABYTE).toBeLessThan(MAX_GROWTH_MEGABYTES);
  },
);

test("a client that reads its responses gets all of them, even if together they far exceed the member's memory budget", async () => {
  const { member } = await startSmallMember();
  await member.client.put("key", "x".repeat(60_000), 60_000);
  const read = async (): Promise<bigint> => (await member.client.range({ key: KEY }, 120_000)).count;
  expect(new Set(await Promise.all(Array.from({ length: 1800 }, read)))).toEqual(new Set([1n]));
});

test("large writes trigger a snapshot long before the snapshot count is reached", async () => {
  const { member } = await startSmallMember();
  await putLarge(member.client, 45);
  await member.logged("saved snapshot", 60_000);
});

test("unread snapshots on one connection do not starve another connection from the same host", async () => {
  const { member, host } = await startSmallMember("127.0.0.1");
  await putLarge(member.client, 1);
  host.call(1, 400, rawCall(Maintenance.method.snapshot, {}));
  await member.logged("sending database snapshot");
  const save = async (): Promise<number> => {
    let bytes = 0;
    for await (const { blob } of member.client.stream(Maintenance.method.snapshot, {})) bytes += blob.length;
    return bytes;
  };
  expect(await Promise.race([save(), sleep(25_000, 0, { ref: false })])).toBeGreaterThan(MEGABYTE);
});

test("watchers that read get every event while others do not read, even if the events far exceed the memory budget", async () => {
  const { member, host } = await startSmallMember();
  host.call(2, 100, WATCH);
  const sessions = Array.from({ length: 5 }, () => connect(member.clientUrl));
  onTestFinished(() => {
    for (const session of sessions) session.destroy();
  });
  const results = sessions.flatMap((session) => Array.from({ length: 5 }, () => watchRevisions(session, 3)));
  await putLarge(member.client, 4);
  expect(new Set(await Promise.all(results))).toEqual(new Set(["2>3 3>4 4>5"]));
});

test("watchers of a large deletion share one copy of its previous values, whatever their ranges and options", async () => {
  const { member } = await startSmallMember(undefined, reportedMemoryLimit(4096));
  const [keyCount, valueBytes] = [100, MEGABYTE];
  for (let i = 0; i < keyCount; i++) await member.client.put(`k${String(100 + i)}`, "x".repeat(valueBytes), 60_000);
  const [key, rangeEnd] = [Buffer.from("k"), Buffer.from("l")];
  const startRevision = BigInt(keyCount + 2);
  const received = Array.from({ length: 4 }, async (_, index) => {
    const session = connect(member.clientUrl, { settings: { initialWindowSize: 4 * MEGABYTE } });
    onTestFinished(() => session.destroy());
    const value = {
      key,
      rangeEnd: Buffer.from(`l${String(index)}`),
      startRevision,
      prevKv: true,
      fragment: index % 2 === 1,
    };
    const { path, body } = rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value } });
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
    stream.write(body);
    let bytes = 0;
    for await (const chunk of stream as AsyncIterable<Buffer>)
      if ((bytes += chunk.length) > keyCount * valueBytes) break;
    return bytes;
  });
  const before = processMemory(member.pid).anonymous;
  let peakBytes = before;
  const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, processMemory(member.pid).anonymous)), 10);
  onTestFinished(() => clearInterval(sampler));
  await member.client.call(KV.method.deleteRange, { key, rangeEnd }, 60_000);
  expect(Math.min(...(await Promise.all(received)))).toBeGreaterThan(keyCount * valueBytes);
  expect(peakBytes - before).toBeLessThan(2 * keyCount * valueBytes);
});

test("a watcher whose previous values can never fit ends with the limit, and its stream goes on", async () => {
  const { member } = await startSmallMember();
  for (let i = 0; i < 70; i++) await member.client.put(`k${String(i)}`, "x".repeat(MEGABYTE), 60_000);
  const keys = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };
  const { header } = await member.client.call(KV.method.deleteRange, keys, 60_000);
  const session = connect(member.clientUrl);
  onTestFinished(() => session.destroy());
  const stream = session.request({ ":method": "POST", ":path": WATCH.path, "content-type": "application/grpc" });
  for (const prevKv of [true, false]) {
    const value = { ...keys, startRevision: header?.revision, prevKv };
    stream.write(rawCall(Watch.method.watch, { requestUnion: { case: "createRequest", value } }).body);
  }
  const [reader, outcomes] = [new MessageReader(MEGABYTE), []];
  stream.on("data", (chunk) =>
    reader.read(chunk, (message) => {
      const { watchId, created, events, cancelReason } = fromBinary(WatchResponseSchema, message);
      if (!created) outcomes[Number(watchId)] = cancelReason || events.length;
    }),
  );
  await expect
    .poll(() => outcomes)
    .toEqual([expect.stringMatching(/ResourceExhausted.*larger than max \(70\d{6} vs/), 70]);
});

test("300 stale updates of 1 MB at a time on one connection all return the current value", async () => {
  const { member } = await startSmallMember();
  await putLarge(member.client, 1);
  const compare = [{ key: KEY, target: Compare_CompareTarget.MOD, targetUnion: { case: "modRevision", value: 1n } }];
  const update = { compare, failure: [{ request: { case: "requestRange", value: { key: KEY } } }] };
  const readLength = async () => {
    const { responses } = await member.client.call(KV.method.txn, update, 120_000);
    return responses[0].response.value.kvs[0].value.length;
  };
  expect(new Set(await Promise.all(Array.from({ length: 300 }, readLength)))).toEqual(new Set([MEGABYTE]));
});

/** Watches for `count` events and formats each as the revision of its previous value, `>`, and its own revision. */
async function watchRevisions(session: ClientHttp2Session, count: number): Promise<string> {
  const stream = session.request({ ":method": "POST", ":path": WATCH.path, "content-type": "application/grpc" });
  stream.write(WATCH.body);
  const reader = new MessageReader(4 * MEGABYTE);
  const revisions: string[] = [];
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    reader.read(chunk, (message) => {
      for (const { kv, prevKv } of fromBinary(WatchResponseSchema, message).events)
        revisions.push(`${String(prevKv?.modRevision)}>${String(kv?.modRevision)}`);
    });
    if (revisions.length >= count) break;
  }
  return revisions.join(" ");
}
