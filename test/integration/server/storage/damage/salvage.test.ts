import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { filesEndingWith, findText, flipBit, overwrite, pointerBytes } from "#/test/support/storage/damaged-files.ts";
import { rewriteTables } from "#/test/support/storage/rewrite-tables.ts";
import { base64, LoneMember, NO_FLUSH } from "./lone-member.ts";

const large = (text: string): string => text.padEnd(4000, ".");
const SALVAGE_ADVICE = "etcdutl snapshot restore DATA-DIR --salvage --data-dir NEW";

/** Returns a stopped member that has put these values, from revision 2 on. */
async function memberWith(context: TestContext, ...writes: readonly Record<string, string>[]): Promise<LoneMember> {
  const member = await LoneMember.create();
  context.onTestFinished(() => member.cluster.destroy());
  await member.start();
  for (const values of writes) await member.put(values);
  await member.server.stop();
  return member;
}

async function salvage(member: LoneMember): Promise<{ dropped: readonly string[]; values: Record<string, string> }> {
  const { isRestored, dropped, stderr } = await member.restore("--salvage");
  expect(isRestored, stderr).toBe(true);
  return { dropped, values: await (await member.start()).readAll() };
}

function destroyText(member: LoneMember, suffix: string, text: string | Uint8Array, bytes: number, shift = 0): void {
  const { file, offset } = must(findText(join(member.server.dataDir, "member"), suffix, text));
  overwrite(file, offset + shift, Buffer.alloc(bytes, 0x55));
}

test.concurrent("a damaged old value costs no key, and clients must list again", async (context) => {
  const member = await memberWith(context, { k: large("old"), other: "1" }, { k: "new" });
  flipBit(member.server.dataDir, ".val", "old.");
  await expect(member.start()).rejects.toThrow(SALVAGE_ADVICE);
  expect((await member.restore()).stderr).toContain(SALVAGE_ADVICE);
  expect(await salvage(member)).toEqual({
    dropped: ['dropped "k" at revision 2: an old value cannot be read; a later write has replaced it'],
    values: { k: "new", other: "1" },
  });
  await expect(member.call("kv/range", { key: base64("k"), revision: 4 })).rejects.toThrow("has been compacted");
  expect(await member.call("maintenance/status", {})).toMatchObject({ header: { revision: "1000000004" } });
});

test.concurrent.for([
  ["its value", "new."],
  ["its key, which then names another key", "key-2\x10\x02\x18\x04"],
])("an older value does not replace a current one with a flipped bit in %s", async ([, text], context) => {
  const member = await memberWith(context, { "key-2": "old", "key-3": "other" }, { "key-2": large("new") });
  const { file, offset } = must(findText(member.server.dataDir, ".val", text));
  overwrite(file, offset + 4, Uint8Array.of(readFileSync(file)[offset + 4] ^ 1));
  expect(await salvage(member)).toEqual({
    dropped: ['dropped "key-2" at revision 4: its current value cannot be read'],
    values: { "key-3": "other" },
  });
});

test.concurrent("a member that cannot apply a comparison with a damaged value can be salvaged", async (context) => {
  const member = await memberWith(context, { k: large("value"), target: "old", other: "1" });
  await member.saveIndex();
  flipBit(member.server.dataDir, ".val", "value.");
  await (await member.start(NO_FLUSH)).put({ onlyInWal: "1" });
  const compare = [{ key: base64("k"), target: "VALUE", value: base64(large("value")) }];
  const success = [{ request_put: { key: base64("target"), value: base64("new") } }];
  await expect(member.call("kv/txn", { compare, success })).rejects.toThrow("fetch failed");
  await member.server.ended();
  member.server.start();
  await member.server.ended();
  expect(member.error).toContain('(key "k", revision 2)');
  expect(await salvage(member)).toEqual({
    dropped: [
      'dropped "k" at revision 2: its current value cannot be read',
      'dropped "target" at revision 3: a lost write may have replaced this value',
    ],
    values: { other: "1", onlyInWal: "1" },
  });
});

const HISTORY = [{ a: "old", b: "1" }, { a: large("new") }, { c: "1" }];

test.concurrent.for([
  ["a complete WAL", async () => undefined, [], { a: large("new"), b: "1", c: "1" }],
  [
    "a saved index",
    (member: LoneMember) => member.forgetWal().then(() => member.saveIndex()),
    ['dropped "a" at revision 4: its current value cannot be read'],
    { b: "1", c: "1" },
  ],
  [
    "nothing that names its keys",
    (member: LoneMember) => member.forgetWal(),
    [
      "dropped unknown key at revision 4: the data cannot be read",
      'dropped "a" at revision 2: a lost write may have replaced this value',
      'dropped "b" at revision 3: a lost write may have replaced this value',
    ],
    { c: "1" },
  ],
] as const)("a destroyed record is salvaged with %s", async ([, prepare, dropped, values], context) => {
  const member = await memberWith(context, ...HISTORY);
  await prepare(member);
  destroyText(member, ".val", "new.", 4000, -11);
  expect(await salvage(member)).toEqual({ dropped, values });
});

test.concurrent("a restored member is not rebuilt from its WAL, even with re-created marker files", async (context) => {
  const member = await memberWith(context, { restored: "1" });
  await member.forgetWal();
  for (const marker of filesEndingWith(member.server.dataDir, "kvorum.json")) rmSync(marker);
  await (await member.start()).put({ later: large("1") });
  await member.server.stop();
  destroyText(member, ".val", "later", 100, -2);
  expect((await salvage(member)).dropped).toContain(
    'dropped "restored" at revision 2: a lost write may have replaced this value',
  );
});

test.concurrent("a salvage refuses a separate WAL that another member has taken over", async (context) => {
  const member = await LoneMember.create();
  context.onTestFinished(() => member.cluster.destroy());
  const { dataDir, folder } = member.server;
  const wal = join(folder, "separate-wal");
  await (await member.start(`--wal-dir=${wal}`)).put({ k: "1" });
  await member.server.stop();
  renameSync(dataDir, `${dataDir}.old`);
  rmSync(wal, { recursive: true });
  await (await member.start(`--wal-dir=${wal}`)).put({ a: "1", b: "1", c: "1" });
  await member.server.stop();
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.old`, dataDir);
  expect((await member.restore("--salvage")).stderr).toContain("belongs to another data directory");
});

test.concurrent(
  "flipped bits in a table and in a small record are corrected, but wider damage to the users is refused",
  async (context) => {
    const member = await memberWith(context, { k: "small value" });
    await (await member.start()).call("auth/user/add", { name: "alice", options: { no_password: true } });
    expect((await member.restore("--salvage")).stderr).toContain("is in use by a running member");
    await member.server.stop();
    await member.forgetWal();
    flipBit(member.server.dataDir, ".ldb", pointerBytes(2));
    flipBit(member.server.dataDir, ".val", "small value");
    expect(await salvage(member)).toEqual({ dropped: [], values: { k: "small value" } });
    expect(await member.call("auth/user/list", {})).toMatchObject({ users: ["alice"] });
    await member.server.stop();
    destroyText(member, ".ldb", "alice", 5);
    expect((await member.restore("--salvage")).stderr).toMatch(
      /nothing can be salvaged: .* users, roles or the switch/,
    );
  },
);

test.concurrent("a large value in a table is dropped alone after a flipped bit", async (context) => {
  const member = await memberWith(context, { k: "old", other: "1" }, { k: "new".padEnd(100_000, "."), last: "1" });
  await member.forgetWal();
  await member.toFirstFormat();
  flipBit(member.server.dataDir, ".ldb", "new.");
  expect(await salvage(member)).toEqual({
    dropped: ['dropped "k" at revision 4: its current value cannot be read'],
    values: { other: "1", last: "1" },
  });
});

test.concurrent("a destroyed block of a table costs only its keys if the index is saved", async (context) => {
  const values = Object.fromEntries(Array.from({ length: 600 }, (_, n) => [`k${n}`, `value ${n}`]));
  const member = await memberWith(context, values);
  await member.forgetWal();
  await member.saveIndex();
  destroyText(member, ".ldb", pointerBytes(302), 512);
  const salvaged = await salvage(member);
  const missing = Object.keys(values).filter((key) => !(key in salvaged.values));
  expect(values).toMatchObject(salvaged.values);
  expect(missing).toContain("k300");
  expect(missing.length).toBeLessThanOrEqual(128);
  expect(new Set(salvaged.dropped.map((line) => /"(.*)"/.exec(line)?.[1]))).toEqual(new Set(missing));
});

test.concurrent.for([
  ["a flipped bit", (member: LoneMember) => void flipBit(member.server.dataDir, ".ldb", pointerBytes(302)), 0],
  ["wider damage", (member: LoneMember) => destroyText(member, ".ldb", pointerBytes(302), 64), 128],
] as const)(
  "a member with %s in a table restarts, and LevelDB's rewrite of the table costs the salvage no key",
  async ([, damage, maxLost], context) => {
    const values = Object.fromEntries(Array.from({ length: 600 }, (_, n) => [`k${n}`, `value ${n}`]));
    const member = await memberWith(context, values);
    await member.forgetWal();
    await member.start();
    damage(member);
    await member.server.logged("found damaged data");
    await member.put({ later: "1" });
    await member.server.stop();
    const table = must(findText(member.server.dataDir, ".ldb", pointerBytes(310))).file;
    await rewriteTables(dirname(table));
    expect(existsSync(table)).toBe(false);
    await member.start();
    await expect(member.call("kv/range", { key: base64("k300") })).rejects.toThrow("data is damaged");
    expect(await member.call("kv/range", { key: base64("k50") })).toMatchObject({ count: "1" });
    await member.server.stop();
    const salvaged = await salvage(member);
    expect({ ...values, later: "1" }).toMatchObject(salvaged.values);
    expect(601 - Object.keys(salvaged.values).length).toBe(salvaged.dropped.length);
    expect(salvaged.dropped.length).toBeLessThanOrEqual(maxLost);
  },
);

test.concurrent(
  "a flipped bit in a user's name prevents a salvage after LevelDB has rewritten the table, because the user may be deleted",
  async (context) => {
    const member = await (await memberWith(context)).start();
    await member.call("auth/user/add", { name: "alice", options: { no_password: true } });
    await member.server.stop();
    await member.forgetWal();
    await (await member.start()).put({ later: "1" });
    const table = flipBit(member.server.dataDir, ".ldb", "alice");
    await member.server.stop();
    await rewriteTables(dirname(table));
    expect(existsSync(table)).toBe(false);
    expect((await member.restore("--salvage")).stderr).toMatch(
      /nothing can be salvaged: .* users, roles or the switch/,
    );
  },
);

test.concurrent("a member keeps its identity only if it is alone in its cluster", async (context) => {
  const member = await memberWith(context, { k: "1" });
  await (
    await member.start(NO_FLUSH)
  ).call("cluster/member/add", { peerURLs: ["http://127.0.0.1:1"], isLearner: true });
  await member.server.kill();
  expect((await member.restore("--salvage", "--keep-identity")).stderr).toContain("a cluster's only member");
});

test.concurrent("a salvage refuses a WAL that may hide newer values, and names a way on", async (context) => {
  const member = await memberWith(context, { k: "old" });
  await (await member.start(NO_FLUSH)).put({ k: "newer value", other: "1" });
  await member.server.kill();
  flipBit(member.server.dataDir, ".wal", "newer value");
  expect((await member.restore("--salvage")).stderr).toMatch(/nothing can be salvaged: .* --skip-hash-check/);
  expect((await member.restore()).isRestored).toBe(false);
  await member.restore("--skip-hash-check");
  expect(await (await member.start()).readAll()).toEqual({ k: "old" });
});

test.concurrent("a salvage with its own bump needs no --mark-compacted", async (context) => {
  const member = await memberWith(context, { k: "v" });
  const { isRestored, stderr } = await member.restore("--salvage", "--bump-revision=500");
  expect(isRestored, stderr).toBe(true);
  await member.start();
  expect(await member.call("maintenance/status", {})).toMatchObject({ header: { revision: "502" } });
  await expect(member.call("kv/range", { key: base64("k"), revision: 2 })).rejects.toThrow("has been compacted");
});

test.concurrent("a damaged lock does not keep a member from starting", async (context) => {
  const member = await memberWith(context, { k: "1" });
  writeFileSync(join(member.server.dataDir, "member/lock/CURRENT"), "damaged");
  expect(await (await member.start()).readAll()).toEqual({ k: "1" });
});
