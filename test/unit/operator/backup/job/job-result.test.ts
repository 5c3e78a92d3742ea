import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { JobError, toJobError } from "#/operator/backup/job/job-error.ts";
import { exitCodeOf, failedResult, writeTerminationMessage } from "#/operator/backup/job/job-result.ts";
import { parseJobResult } from "#/operator/types/jobs/job-result.ts";
import { StoreError, type StoreFault } from "#/operator/backup/store/object-store.ts";
import { SnapshotSourceError } from "#/operator/etcd/snapshot-source.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { SnapshotError } from "#/server/storage/snapshot/snapshot-error.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const storeError = (fault: StoreFault): Error => new StoreError(fault, "a sentence");
const diskError = (code: string): Error => new DiskError("write", "/f", Object.assign(new Error("no"), { code }));

test.each([
  [storeError("Unavailable"), "StoreUnreachable", 1],
  [storeError("AccessDenied"), "StoreRefused", 2],
  [storeError("Invalid"), "StoreInvalid", 2],
  [storeError("NoSpace"), "StoreFull", 2],
  [storeError("NotFound"), "BackupNotFound", 2],
  [storeError("AlreadyExists"), "BackupExists", 2],
  [storeError("Unexpected"), "StoreFailed", 1],
  [new SnapshotSourceError("no healthy member"), "NoHealthyMember", 1],
  [new SnapshotError("it is cut short", "/f"), "Damaged", 2],
  [diskError("ENOSPC"), "NoSpace", 2],
  [diskError("EDQUOT"), "NoSpace", 2],
  [diskError("EIO"), "Unexpected", 1],
  [new JobError("VolumeOccupied", "a sentence"), "VolumeOccupied", 2],
  [new TypeError("a bug"), "Unexpected", 1],
  ["no error at all", "Unexpected", 1],
] as const)("%o maps to error code %s and exit code %i", (error, code, exitCode) => {
  const failure = toJobError(error);
  const result = failedResult(failure);
  expect(failure.code).toBe(code);
  expect(exitCodeOf(result)).toBe(exitCode);
  expect(result.error).toMatchObject({ code, retryable: exitCode === 1 });
  expect(result.error.message).not.toBe("");
});

test("the termination message fits kubelet's size limit, and the controller can parse it", async () => {
  const path = join(tempFolder(), "termination-log");
  writeFileSync(path, "x".repeat(9000));
  const result = failedResult(new JobError("StoreRefused", `denied ${"…".repeat(5000)}`));
  await writeTerminationMessage(nodeDisk, path, result);
  const text = readFileSync(path, "utf8");
  expect(Buffer.byteLength(JSON.stringify(result)) + 1).toBe(Buffer.byteLength(text));
  expect(text.length).toBeLessThan(2000);
  expect(parseJobResult(text)).toEqual(result);
  expect(parseJobResult(`line 1\nline 2\n${text}`)).toEqual(result);
});

test("skips the termination message without an error if its file does not exist, as outside a pod", async () => {
  const path = join(tempFolder(), "not-there");
  await writeTerminationMessage(nodeDisk, path, { ok: true, command: "backup-delete", key: "k" });
  expect(await nodeDisk.exists(path)).toBe(false);
});

test.each([undefined, "", "Killed", "{", "null", "7", '{"kind":"x"}', '{"ok":"yes"}'])(
  "%o is not parsed as a Job result",
  (message) => {
    expect(parseJobResult(message)).toBeUndefined();
  },
);
