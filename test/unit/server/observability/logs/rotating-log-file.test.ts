import { closeSync, openSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { rotateLogFile } from "#/server/observability/logs/log-backups.ts";
import { RotatingLogFile } from "#/server/observability/logs/rotating-log-file.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const KEEP_ALL = { maxAgeDays: 0, maxBackups: 0, isLocalTime: false, isCompressed: false };
const ROTATED_FILE_NAME = /^etcd-\d{4}-\d{2}-\d{2}T\d{2}-\d{2}-\d{2}\.\d{3}\.log$/;

function open(path: string, rotation?: ConstructorParameters<typeof RotatingLogFile>[1]) {
  const file = new RotatingLogFile(path, rotation);
  onTestFinished(() => {
    file.close();
  });
  return { write: (line: string) => file.write(Buffer.from(line)) };
}

test("appends lines to an existing file", () => {
  const path = join(tempFolder(), "etcd.log");
  writeFileSync(path, "before\n");
  open(path).write("after\n");
  expect(readFileSync(path, "utf8")).toBe("before\nafter\n");
});

test.each([
  ["deleted", (path: string) => rmSync(path)],
  ["renamed", (path: string) => renameSync(path, `${path}.1`)],
])("lines go to a new file after the file is %s", (_, lose) => {
  const path = join(tempFolder(), "etcd.log");
  const file = open(path);
  file.write("before\n");
  lose(path);
  file.write("after\n");
  expect(readFileSync(path, "utf8")).toBe("after\n");
});

test("without rotation, fails if the file's folder does not exist", () => {
  expect(() => new RotatingLogFile(join(tempFolder(), "no/etcd.log"))).toThrow("ENOENT");
});

test("with rotation, creates the folder, also after it was deleted", () => {
  const folder = join(tempFolder(), "new");
  const path = join(folder, "log/etcd.log");
  const file = open(path, { ...KEEP_ALL, maxBytes: 10 });
  file.write("12345678\n");
  rmSync(folder, { recursive: true });
  file.write("after\n");
  expect(readFileSync(path, "utf8")).toBe("after\n");
});

test("writes to no other file while its own cannot be opened", () => {
  const folder = tempFolder();
  const path = join(folder, "log/etcd.log");
  const file = open(path, { ...KEEP_ALL, maxBytes: 10 });
  file.write("12345678\n");
  rmSync(join(folder, "log"), { recursive: true });
  writeFileSync(join(folder, "log"), "");
  expect(() => file.write("refused\n")).toThrow(/ENOTDIR|EEXIST/);
  // This file gets the descriptor number that the log file had.
  const other = openSync(join(folder, "other"), "a");
  onTestFinished(() => closeSync(other));
  expect(() => file.write("refused\n")).toThrow("EEXIST");
  rmSync(join(folder, "log"));
  file.write("after\n");
  expect(readFileSync(join(folder, "other"), "utf8")).toBe("");
  expect(readFileSync(path, "utf8")).toBe("after\n");
});

test("rotates a file to a timestamped name before it exceeds the size limit", () => {
  const folder = tempFolder();
  const path = join(folder, "etcd.log");
  const file = open(path, { ...KEEP_ALL, maxBytes: 10 });
  file.write("12345678\n");
  file.write("next\n");
  expect(readFileSync(path, "utf8")).toBe("next\n");
  const [backup = ""] = readdirSync(folder).filter((name) => name !== "etcd.log");
  expect(backup).toMatch(ROTATED_FILE_NAME);
  expect(readFileSync(join(folder, backup), "utf8")).toBe("12345678\n");
});

test("does not rotate an empty file for a line that exceeds the size limit", () => {
  const folder = tempFolder();
  open(join(folder, "etcd.log"), { ...KEEP_ALL, maxBytes: 3 }).write("12345678\n");
  expect(readdirSync(folder)).toEqual(["etcd.log"]);
});

/** Rotates a log file at each of the given times, and returns its folder. */
function rotateAt(times: readonly string[], rules: Parameters<typeof rotateLogFile>[1]): string {
  const folder = tempFolder();
  writeFileSync(join(folder, "other-2026-01-01T00-00-00.000.log"), "of somebody else");
  for (const time of times) {
    writeFileSync(join(folder, "etcd.log"), `${time}\n`);
    rotateLogFile(join(folder, "etcd.log"), rules, new Date(time));
  }
  return folder;
}

const TIMES = ["2026-01-01T10:00:00.000Z", "2026-01-05T10:00:00.000Z", "2026-01-06T10:00:00.000Z"];

test.each([
  ["all", KEEP_ALL, ["01T", "05T", "06T"]],
  ["the newest two", { ...KEEP_ALL, maxBackups: 2 }, ["05T", "06T"]],
  ["the last two days of", { ...KEEP_ALL, maxAgeDays: 2 }, ["05T", "06T"]],
])("keeps %s rotated files", (_, rules, days) => {
  const remaining = readdirSync(rotateAt(TIMES, rules)).toSorted();
  expect(remaining).toEqual([
    ...days.map((day) => `etcd-2026-01-${day}10-00-00.000.log`),
    "other-2026-01-01T00-00-00.000.log",
  ]);
});

test("compresses rotated files in the background if configured, and still applies the backup limit", async () => {
  const folder = rotateAt(TIMES, { ...KEEP_ALL, maxBackups: 2, isCompressed: true });
  const names = () =>
    readdirSync(folder)
      .filter((name) => name.startsWith("etcd"))
      .toSorted();
  expect(names()).toEqual(["etcd-2026-01-05T10-00-00.000.log", "etcd-2026-01-06T10-00-00.000.log"]);
  await waitUntil("both are compressed", () => names().every((name) => name.endsWith(".gz")) || undefined);
  expect(names()).toEqual(["etcd-2026-01-05T10-00-00.000.log.gz", "etcd-2026-01-06T10-00-00.000.log.gz"]);
  expect(gunzipSync(readFileSync(join(folder, names().at(-1) ?? ""))).toString()).toBe("2026-01-06T10:00:00.000Z\n");
});
