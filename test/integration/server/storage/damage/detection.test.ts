import { rmSync, truncateSync } from "node:fs";
import { expect, test, type TestContext } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { Client } from "#/server/client/client.ts";
import { Compare_CompareTarget as CompareTarget, KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { filesEndingWith, findText, flipBit, pointerBytes } from "#/test/support/storage/damaged-files.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { NO_FLUSH } from "./lone-member.ts";

const FINDING = "found damaged data";
const DATA_LOSS = 15;
const LARGE = `large value ${"x".repeat(4000)}`;
const SMALL = `small value ${"y".repeat(48)}`;

/** Starts a member with a large record at revision 2, and small ones after it. Their pointers are in a table of LevelDB. */
async function memberWithData({ onTestFinished }: TestContext, ...flags: readonly string[]): Promise<ClusterMember> {
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const member = cluster.member(0);
  await member.client.put("large", LARGE);
  await member.client.put("small", SMALL);
  await member.client.put("other", "intact");
  await member.stop();
  await cluster.start();
  return member;
}

async function finding(member: ClusterMember): Promise<unknown> {
  await member.logged(FINDING);
  return JSON.parse(must(member.lineWith(FINDING)));
}

const read = (member: ClusterMember, key: string): Promise<string> =>
  member.client.range({ key: Buffer.from(key) }).then(({ kvs }) => Buffer.from(must(kvs[0]).value).toString());

test.concurrent("a member reports a damaged value that no client reads, and keeps serving", async (context) => {
  const member = await memberWithData(context);
  await member.client.put("large", "overwritten");
  const file = flipBit(member.dataDir, ".val", "large value");
  expect(await finding(member)).toMatchObject({ level: "error", file, key: "large", revision: 2 });
  expect(await (await fetch(`${member.clientUrl}/metrics`)).text()).toContain("\nkvorum_damaged_files 1\n");
  expect(await read(member, "large")).toBe("overwritten");
});

test.concurrent.for([
  ["a deleted value file", ".val", rmSync],
  ["a truncated value file", ".val", (file: string) => truncateSync(file, 100)],
  ["a deleted table", ".ldb", rmSync],
] as const)("a running member reports %s", async ([, suffix, damage], context) => {
  const member = await memberWithData(context);
  const file = must(filesEndingWith(`${member.dataDir}/member`, suffix)[0]);
  damage(file);
  expect(await finding(member)).toMatchObject({ file });
  await member.client.put("other", "still served");
  expect(await read(member, "other")).toBe("still served");
});

test.concurrent("a sole member fails only the calls that need a damaged value, and restarts", async (context) => {
  const member = await memberWithData(context);
  const { client } = member;
  flipBit(member.dataDir, ".val", "large value");
  // Reads that arrive together share one lookup.
  const [damaged, intact] = await Promise.allSettled([read(member, "large"), read(member, "small")]);
  expect([damaged, intact]).toMatchObject([{ reason: { code: DATA_LOSS } }, { value: SMALL }]);
  expect(await finding(member)).toMatchObject({ key: "large", revision: 2 });
  const key = Buffer.from("large");
  const compare = [{ key, target: CompareTarget.VALUE, targetUnion: { case: "value", value: key } }] as const;
  const success = [{ request: { case: "requestPut", value: { key } } }] as const;
  for (const call of [
    () => client.call(KV.method.txn, { compare, success }),
    () => client.call(KV.method.txn, { success: [{ request: { case: "requestTxn", value: { compare, success } } }] }),
    () => client.call(KV.method.txn, { failure: [{ request: { case: "requestTxn", value: { compare, success } } }] }),
    () => client.call(KV.method.put, { key, ignoreValue: true }),
    () => client.call(KV.method.put, { key, prevKv: true }),
    () => client.call(KV.method.deleteRange, { key, prevKv: true }),
    () => client.call(Maintenance.method.hash, {}),
    () => client.stream(Maintenance.method.snapshot, {}).next(),
  ])
    await expect(call()).rejects.toMatchObject({ code: DATA_LOSS });
  await client.call(Maintenance.method.defragment, {}, 60_000);
  expect((await client.put("other", "newer")).header?.revision).toBe(5n);

  // A compaction beyond the saved index makes the member save it again.
  await client.call(KV.method.compact, { revision: 5n, physical: true });
  await member.stop();
  member.start("--feature-gates=InitialCorruptCheck=true");
  await member.ready();
  expect(await waitUntil("the member serves", () => read(member, "other"))).toBe("newer");
  await expect(read(member, "large")).rejects.toMatchObject({ code: DATA_LOSS });

  // Overwriting the value and compacting removes the damage.
  await client.put("large", "replaced");
  await client.call(KV.method.compact, { revision: 6n, physical: true });
  expect(await Array.fromAsync(client.stream(Maintenance.method.snapshot, {}))).not.toEqual([]);
});

test.concurrent("a write that first meets a damaged previous value says that it was applied", async (context) => {
  const member = await memberWithData(context);
  flipBit(member.dataDir, ".val", "large value");
  const put = member.client.call(KV.method.put, { key: Buffer.from("large"), value: Buffer.from("new"), prevKv: true });
  // On a slow machine, the background pass may have found the damage first.
  const isApplied = /the write was applied, at revision 5/.test(await put.then(String, String));
  expect(isApplied).toBe((await read(member, "large").catch(() => undefined)) === "new");
  await expect(put).rejects.toMatchObject({ code: DATA_LOSS });
});

test.concurrent("a sole member cancels only the watchers that need a damaged value", async (context) => {
  // The watchers must find their history even before the first flush of this process.
  const member = await memberWithData(context, NO_FLUSH);
  flipBit(member.dataDir, ".val", "large value");
  await member.client.put("large", "new");
  const client = new Client({ endpoints: [member.clientUrl] });
  context.onTestFinished(() => client.close());
  const stream = client.watch.watch();
  const watchers = [
    { watchId: 1n, key: Buffer.from("large"), startRevision: 1n },
    { watchId: 2n, key: Buffer.from("large"), startRevision: 5n, prevKv: true },
    { watchId: 3n, key: Buffer.from("large"), startRevision: 5n },
    { watchId: 4n, key: Buffer.from("m"), rangeEnd: Buffer.from("z"), startRevision: 1n },
  ];
  for (const value of watchers) await stream.send({ requestUnion: { case: "createRequest", value } });
  const outcomes: Record<string, unknown> = {};
  for await (const { watchId, created, cancelReason, events } of stream) {
    if (!created) outcomes[String(watchId)] = cancelReason || events.map(({ kv }) => kv?.modRevision);
    if (Object.keys(outcomes).length === watchers.length) break;
  }
  const canceled = expect.stringContaining("this member's data is damaged");
  expect(outcomes).toEqual({ 1: canceled, 2: canceled, 3: [5n], 4: [3n, 4n] });
});

test.concurrent("a member does not start if it must read a row with a flipped bit", async (context) => {
  const member = await memberWithData(context);
  await member.stop();
  flipBit(member.dataDir, ".ldb", pointerBytes(3));
  member.start();
  await expect(member.ready()).rejects.toThrow("a row of pointers is missing, outdated or does not match its checksum");
});

test.concurrent(
  "a running member reports a damaged table, and fails only the reads of the damaged row",
  async (context) => {
    const member = await memberWithData(context);
    await waitUntil("the value is in a table", () => findText(member.dataDir, ".ldb", pointerBytes(3)));
    const file = flipBit(member.dataDir, ".ldb", pointerBytes(3));
    expect(await finding(member)).toMatchObject({ file });
    await expect(read(member, "small")).rejects.toMatchObject({ code: DATA_LOSS });
    await member.client.put("large", "overwritten");
    await member.client.call(KV.method.compact, { revision: 5n, physical: true });
    expect(await read(member, "large")).toBe("overwritten");
  },
);
