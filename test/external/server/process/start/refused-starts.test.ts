import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, test } from "vitest";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { ANY_PORTS, folderContents, runUntilExit } from "#/test/support/members/refused-start.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

/**
 * Returns a folder's contents without LevelDB's own files, because LevelDB rewrites those whenever it opens the store.
 */
function stableContents(folder: string): string {
  return folderContents(folder, (name) => /store-\w+\/(LOG|LOCK|MANIFEST|CURRENT|\d+\.(log|ldb))/.test(name));
}

test.each([
  ["an unknown flag", ["--no-such-flag"], 2, /no-such-flag/],
  ["a bad value", ["--heartbeat-interval=soon"], 2, /heartbeat-interval/],
  ["an argument that is not a flag", ["serve"], 1, /not a valid flag/],
  [
    "--listen-client-urls without --advertise-client-urls",
    ["--listen-client-urls=http://127.0.0.1:0"],
    1,
    /advertise-client-urls/,
  ],
  [
    "a join whose initial cluster lists no other member",
    [...ANY_PORTS, "--initial-cluster-state=existing"],
    1,
    /lists only this member/,
  ],
  ["a name that is not in the initial cluster", [...ANY_PORTS, "--name=other"], 1, /other/],
  [
    "a missing certificate file",
    [
      ...ANY_PORTS.slice(1),
      "--listen-client-urls=https://127.0.0.1:0",
      "--cert-file=/nonexistent/cert.pem",
      "--key-file=/nonexistent/key.pem",
    ],
    1,
    /\/nonexistent\/cert\.pem/,
  ],
  [
    "a discovery URL with an unsupported scheme",
    [...ANY_PORTS, "--initial-cluster=", "--discovery=ftp://127.0.0.1:1/token"],
    1,
    /invalid URL .*ftp:.*--discovery must begin with http/,
  ],
])("startup fails with an error message and no stack trace for %s", async (_, flags, status, expectedMessage) => {
  const folder = tempFolder();
  const result = runUntilExit(join(folder, "data"), ...flags);
  expect(result.status).toBe(status);
  expect(result.stderr).toMatch(expectedMessage);
  expect(result.stderr).not.toMatch(/^\s+at /m);
});

test("reports a port that is in use, and leaves no data directory behind", async () => {
  const folder = tempFolder();
  const server = createServer();
  const port = await new Promise<number>((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      resolve(typeof address === "object" && address ? address.port : 0);
    });
  });
  const result = runUntilExit(
    join(folder, "data"),
    ...ANY_PORTS.slice(1),
    `--listen-client-urls=http://127.0.0.1:${String(port)}`,
  );
  server.close();
  expect(result.status).toBe(1);
  expect(result.last).toContain(`127.0.0.1:${String(port)}`);
  expect(readdirSync(folder)).toEqual([]);
});

test("rejects a database of etcd that has no WAL with instructions, and leaves it unchanged", async () => {
  const folder = tempFolder();
  mkdirSync(join(folder, "member/snap"), { recursive: true });
  mkdirSync(join(folder, "member/wal"), { recursive: true });
  writeFileSync(join(folder, "member/snap/db"), "a bbolt database");
  const before = stableContents(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toMatch(/written by etcd.*its WAL is not in.*snapshot restore/);
  expect(stableContents(folder)).toBe(before);
});

test("advises emptying the directory of an etcd that failed to join, and starts once it is empty", async () => {
  const folder = tempFolder();
  const [peer, absent] = (await freePorts(2)).map((port) => `http://127.0.0.1:${String(port)}`);
  const urls = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  const joining = [...urls, `--initial-cluster=default=${peer},other=${absent}`, "--initial-cluster-state=existing"];
  expect(spawnSync(etcdBinary("etcd"), [`--data-dir=${folder}`, ...ANY_PORTS, ...joining]).status).toBe(1);
  const { status, last } = runUntilExit(folder, ...ANY_PORTS);
  expect(status).toBe(1);
  expect(last).toMatch(/has no data.*empty the directory/);
  expect(last).not.toContain("restore");
  rmSync(join(folder, "member"), { recursive: true });
  await startKvorum(folder);
});

test("rejects the WAL of a running etcd, and leaves it unchanged", async () => {
  const [folder, wal] = [tempFolder(), join(tempFolder(), "wal")];
  await startEtcd(folder, `--wal-dir=${wal}`);
  const before = readdirSync(wal);
  const empty = tempFolder();
  for (const dataDir of [join(folder, "new"), empty]) {
    const result = runUntilExit(dataDir, ...ANY_PORTS, `--wal-dir=${wal}`);
    expect(result.status).toBe(1);
    expect(result.last).toContain("belongs to etcd");
  }
  expect(readdirSync(wal)).toEqual(before);
  expect(readdirSync(empty)).toEqual([]);
});

test("rejects the data directory of a newer release", async () => {
  const folder = tempFolder();
  mkdirSync(join(folder, "member"), { recursive: true });
  writeFileSync(join(folder, "member/format"), "999\n");
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toMatch(/format 999.*newer release/);
});

test("rejects a data directory that another process has open", async () => {
  const folder = tempFolder();
  await startKvorum(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toContain("held by another process");
});

test("rejects a WAL that another process is writing, even from a copy of its data directory", async () => {
  const folder = tempFolder();
  const [data, copy, wal] = ["data", "copy", "wal"].map((name) => join(folder, name)) as [string, string, string];
  for (const [walDir, flags] of [
    [wal, [`--wal-dir=${wal}`]],
    [join(data, "member/wal"), []],
  ] as const) {
    const running = await startKvorum(data, ...flags);
    cpSync(data, copy, { recursive: true });
    const result = runUntilExit(copy, ...ANY_PORTS, `--wal-dir=${walDir}`);
    expect(result.status).toBe(1);
    expect(result.last).toContain(`lock ${walDir}/lock: held by another process`);
    await running.stop();
    for (const path of [data, copy]) rmSync(path, { recursive: true });
  }
});

test("reports the file and offset of WAL corruption, and overwrites nothing", async () => {
  const folder = tempFolder();
  const running = await startKvorum(folder);
  for (let i = 0; i < 20; i++) running.etcdctl("put", `key${String(i)}`, "value".repeat(50));
  await running.stop();
  const wal = join(folder, "member/wal");
  const segment = join(wal, readdirSync(wal).find((name) => name.endsWith(".wal")) ?? "");
  const bytes = readFileSync(segment);
  // Corrupt a record that has more records after it, so that the damage cannot be mistaken for a torn tail.
  const offset = bytes.indexOf("valuevalue");
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 0xff, offset);
  writeFileSync(segment, bytes);
  const before = stableContents(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toContain(segment);
  expect(result.last).toMatch(/offset \d+/);
  expect(stableContents(folder)).toBe(before);
});
