import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startEtcd, startKvorum } from "../../support/etcd-binaries.ts";
import { ANY_PORTS, folderContents, runUntilExit } from "../../support/refused-start.ts";
import { tempFolder } from "../../support/temp-folder.ts";

/** Returns a folder's contents without LevelDB's own files, which it rewrites whenever it is opened. */
function contents(folder: string): string {
  return folderContents(folder, (name) => /store-\w+\/(LOG|LOCK|MANIFEST|CURRENT|\d+\.(log|ldb))/.test(name));
}

test.each([
  ["an unknown flag", ["--no-such-flag"], 2, /no-such-flag/],
  ["a bad value", ["--heartbeat-interval=soon"], 2, /heartbeat-interval/],
  ["an argument that is no flag", ["serve"], 1, /not a valid flag/],
  [
    "listening for clients without saying where they find it",
    ["--listen-client-urls=http://127.0.0.1:0"],
    1,
    /advertise-client-urls/,
  ],
  [
    "joining a cluster of which no member is named",
    [...ANY_PORTS, "--initial-cluster-state=existing"],
    1,
    /lists only this member/,
  ],
  ["a name that the cluster does not have", [...ANY_PORTS, "--name=other"], 1, /other/],
  [
    "a certificate that is not there",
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
    "a discovery service that speaks another protocol",
    [...ANY_PORTS, "--initial-cluster=", "--discovery=ftp://127.0.0.1:1/token"],
    1,
    /invalid URL .*ftp:.*--discovery must begin with http/,
  ],
])("%s ends the start with one line that says so", async (_, flags, status, line) => {
  const folder = tempFolder();
  const result = runUntilExit(join(folder, "data"), ...flags);
  expect(result.status).toBe(status);
  expect(result.stderr).toMatch(line);
  expect(result.stderr).not.toMatch(/^\s+at /m);
});

test("a used port is named, and no data dir is left behind", async () => {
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

test("etcd's own data dir is refused with what to do, and stays as it is", async () => {
  const folder = tempFolder();
  mkdirSync(join(folder, "member/snap"), { recursive: true });
  mkdirSync(join(folder, "member/wal"), { recursive: true });
  writeFileSync(join(folder, "member/snap/db"), "a bbolt database");
  const before = contents(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toMatch(/written by etcd.*snapshot restore/);
  expect(contents(folder)).toBe(before);
});

test("the log of an etcd that runs is refused, and stays as it is", async () => {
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

test("a data dir of a newer release is refused", async () => {
  const folder = tempFolder();
  mkdirSync(join(folder, "member"), { recursive: true });
  writeFileSync(join(folder, "member/format"), "999\n");
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toMatch(/format 999.*newer release/);
});

test("a data dir that another process has open is refused", async () => {
  const folder = tempFolder();
  await startKvorum(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toContain("held by another process");
});

test("a log that another process writes is refused to a copy of its data dir", async () => {
  const folder = tempFolder();
  const [data, copy, wal] = ["data", "copy", "wal"].map((name) => join(folder, name)) as [string, string, string];
  for (const [log, flags] of [
    [wal, [`--wal-dir=${wal}`]],
    [join(data, "member/wal"), []],
  ] as const) {
    const running = await startKvorum(data, ...flags);
    cpSync(data, copy, { recursive: true });
    const result = runUntilExit(copy, ...ANY_PORTS, `--wal-dir=${log}`);
    expect(result.status).toBe(1);
    expect(result.last).toContain(`lock ${log}/lock: held by another process`);
    await running.stop();
    for (const path of [data, copy]) rmSync(path, { recursive: true });
  }
});

test("a damaged log names its file and offset, and nothing is overwritten", async () => {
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
  const before = contents(folder);
  const result = runUntilExit(folder, ...ANY_PORTS);
  expect(result.status).toBe(1);
  expect(result.last).toContain(segment);
  expect(result.last).toMatch(/offset \d+/);
  expect(contents(folder)).toBe(before);
});
