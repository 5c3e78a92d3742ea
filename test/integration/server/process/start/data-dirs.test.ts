import { cpSync, existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { ANY_PORTS, folderContents, runUntilExit } from "#/test/support/members/refused-start.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startKvorum } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/** Returns a folder's contents without LevelDB's own files, which LevelDB rewrites whenever it is opened. */
function contents(folder: string): string {
  return folderContents(folder, (name) => /store-\w+\/(LOG|LOCK|MANIFEST|CURRENT|\d+\.(log|ldb))/.test(name));
}

/**
 * Creates a member's data and WAL directories. They hold the keys `before` and `after`, and their `.old` copies hold
 * only `before`.
 */
async function createDataAndWalDirs(folder: string, name: string) {
  const [data, wal] = [join(folder, name), join(folder, `${name}-wal`)];
  const flag = `--wal-dir=${wal}`;
  await put(data, flag, "before");
  for (const path of [data, wal]) cpSync(path, `${path}.old`, { recursive: true });
  await put(data, flag, "after");
  return { data, wal, flag };
}

async function put(dataDir: string, walFlag: string, key: string): Promise<void> {
  const member = await startKvorum(dataDir, walFlag);
  const client = new EtcdClient(member.clientUrl);
  await client.put(key, "value");
  client.close();
  await member.stop();
}

async function readKeys(dataDir: string, ...flags: string[]): Promise<readonly string[]> {
  const member = await startKvorum(dataDir, ...flags);
  const client = new EtcdClient(member.clientUrl);
  const { kvs } = await client.range({ key: bytes("\0"), rangeEnd: bytes("\0") });
  client.close();
  await member.stop();
  return kvs.map(({ key }) => Buffer.from(key).toString());
}

test("a member exits on a mismatched store and WAL without changing them, and serves every key once they match", async () => {
  const folder = tempFolder();
  const { data, wal, flag } = await createDataAndWalDirs(folder, "a");
  const other = await createDataAndWalDirs(folder, "b");
  const aside = join(folder, "aside");
  const moveAside = (path: string): (() => void) => {
    renameSync(path, aside);
    return () => {
      renameSync(aside, path);
    };
  };
  const replaceWithCopy = (path: string, source: string): (() => void) => {
    const restore = moveAside(path);
    cpSync(source, path, { recursive: true });
    return () => {
      rmSync(path, { recursive: true });
      restore();
    };
  };
  const rows: readonly (readonly [
    description: string,
    change: () => () => void,
    flags: readonly string[],
    line: RegExp,
  ])[] = [
    ["the flag is missing", () => () => {}, [], /has lost its WAL.*start with --wal-dir=.*a-wal/],
    ["the WAL's volume is missing", () => moveAside(wal), [flag], /has lost its WAL.*mount the WAL's volume/],
    ["the flag names an empty folder", () => () => {}, [`--wal-dir=${join(folder, "new")}`], /has lost its WAL/],
    ["the store's volume is missing", () => moveAside(data), [flag], /its store is missing.*mount the store's volume/],
    ["another member's WAL", () => () => {}, [other.flag], /belongs to member .*, but the WAL .* to member/],
    [
      "an older copy of the WAL",
      () => replaceWithCopy(wal, `${wal}.old`),
      [flag],
      /the WAL ends at entry .*the WAL is an older copy/,
    ],
  ];
  for (const [description, change, flags, line] of rows) {
    const undo = change();
    const before = contents(folder);
    const result = runUntilExit(data, ...ANY_PORTS, ...flags);
    expect([description, result.status], result.stderr).toEqual([description, 1]);
    expect(result.last, description).toMatch(line);
    expect(contents(folder), description).toBe(before);
    undo();
  }
  expect(existsSync(join(folder, "new"))).toBe(false);
  expect(await readKeys(data, flag)).toEqual(["after", "before"]);

  const undo = replaceWithCopy(data, `${data}.old`);
  expect(
    await readKeys(data, flag),
    "an older copy of the store catches up from a WAL that reaches back far enough",
  ).toEqual(["after", "before"]);
  undo();
});

test("a single-member cluster that has lost its WAL can be restored from its store", async () => {
  const folder = tempFolder();
  const [data, restored] = [join(folder, "data"), join(folder, "restored")];
  await put(data, "--snapshot-count=10", "key");
  rmSync(join(data, "member/wal"), { recursive: true });
  expect(runUntilExit(data, ...ANY_PORTS).last).toMatch(/has lost its WAL.*restore DATA-DIR --skip-hash-check/);
  const restore = ["snapshot", "restore", data, "--data-dir", restored];
  expect(kvorumTool("etcdutl", ...restore)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("lost its WAL"),
  });
  const { status, stderr } = kvorumTool("etcdutl", ...restore, "--skip-hash-check");
  expect(status, stderr).toBe(0);
  expect(await readKeys(restored)).toEqual(["key"]);
});

test("a member starts on a data directory from a release without kvorum.json marker files, and writes them", async () => {
  const folder = tempFolder();
  const { data, wal, flag } = await createDataAndWalDirs(folder, "a");
  const markerFiles = (): readonly string[] =>
    [data, wal].flatMap((path) =>
      readdirSync(path, { recursive: true, encoding: "utf8" })
        .filter((name) => name.endsWith("kvorum.json"))
        .map((name) => join(path, name)),
    );
  expect(markerFiles()).toHaveLength(2);
  for (const path of markerFiles()) rmSync(path);
  expect(await readKeys(data, flag)).toEqual(["after", "before"]);
  expect(markerFiles()).toHaveLength(2);
  expect(runUntilExit(data, ...ANY_PORTS).last).toMatch(/has lost its WAL/);
});

test("one of three members exits when its WAL is missing and rejoins once it is back, while the others keep serving", async () => {
  const cluster = await Cluster.create({ binary: serverBinary("source"), size: 3 });
  try {
    await cluster.start();
    const [client, victim] = [cluster.member(0).client, cluster.member(2)];
    await client.put("first", "value");
    await victim.stop();
    const wal = join(victim.dataDir, "member/wal");
    renameSync(wal, `${wal}-elsewhere`);
    await client.put("second", "value");
    victim.start();
    await victim.ended();
    expect([victim.exit, victim.lastLog(1)]).toEqual([1, expect.stringMatching(/has lost its WAL/)]);
    await client.put("third", "value");
    renameSync(`${wal}-elsewhere`, wal);
    await cluster.start();
    expect((await hashAgreement(cluster.members)).isEqual).toBe(true);
  } finally {
    await Promise.all(cluster.members.map((member) => member.kill()));
    await cluster.destroy(false);
  }
});
