import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { VERIFY_STEP_BYTES } from "#/server/storage/backend/verification.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { storeFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { DataVerifier } from "#/server/member/verification/data-verifier.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

const DAY_MS = 24 * 3600 * 1000;
const LOST = { file: "000001.val", reason: "the value file is missing" };

/** A member whose store has `steps` steps, on a clock that jumps to the next timer whenever the verifier waits. */
class Member {
  readonly folder = dataFolder(mkdtempSync(join(tmpdir(), "kvorum-verifier-")), undefined);
  readonly visited: number[] = [];
  readonly replica;
  nowMs = 0;
  lost: readonly object[] = [];
  failure: Error | undefined;
  verifier!: DataVerifier;
  readonly #timers = new Set<{ readonly dueMs: number; readonly run: () => void }>();

  constructor(steps: number) {
    mkdirSync(this.folder.wal, { recursive: true });
    onTestFinished(() => rmSync(this.folder.root, { recursive: true }));
    const store = { verify: ({ from }) => this.#verify(from?.at ?? 0, steps), findLostFiles: async () => this.lost };
    this.replica = { store, storeFolder: storeFolder(this.folder, 0), machine: { mvcc: { currentRevision: 1 } } };
  }

  async restart(): Promise<void> {
    this.verifier?.stop();
    const after = (delayMs: number, run: () => void) => {
      const timer = { dueMs: this.nowMs + delayMs, run };
      this.#timers.add(timer);
      return { cancel: () => this.#timers.delete(timer) };
    };
    const clock = { monotonicMs: () => this.nowMs, after } as never;
    this.verifier = new DataVerifier({ folder: this.folder, clock, logger: silentLogger });
    await this.verifier.start(this.replica);
  }

  async runUntil(isDone: () => boolean): Promise<void> {
    for (;;) {
      // The pass and the check for lost files have one timer each, unless they wait for the disk.
      do await new Promise(setImmediate);
      while (this.#timers.size < 2);
      if (isDone()) return;
      const [next] = [...this.#timers].toSorted((a, b) => a.dueMs - b.dueMs);
      this.#timers.delete(next);
      this.nowMs = next.dueMs;
      next.run();
    }
  }

  async *#verify(from: number, steps: number) {
    if (this.failure) throw this.failure;
    for (let at = from; at < steps; at++) {
      this.visited.push(at);
      yield { position: { part: "tables", at }, bytes: VERIFY_STEP_BYTES, damage: [] };
    }
  }
}

test("the background rate reads 100 GB twice in a week, and stays below 1 MB a second", async () => {
  const member = new Member(1000);
  await member.restart();
  await member.runUntil(() => member.visited.length === 500);
  const bytesPerMs = (500 * VERIFY_STEP_BYTES) / member.nowMs;
  expect(bytesPerMs * 7 * DAY_MS).toBeGreaterThan(200e9);
  expect(bytesPerMs).toBeLessThan(1000);
});

test("a member that restarts more often than a pass takes still verifies everything", async () => {
  const member = new Member(600);
  for (let starts = 1; starts <= 6; starts++) {
    await member.restart();
    await member.runUntil(() => member.nowMs >= starts * 70_000);
  }
  expect(new Set(member.visited).size).toBe(600);
});

test("a request abandons the running pass, and is clean only after a complete one", async () => {
  const member = new Member(100);
  await member.restart();
  await member.runUntil(() => member.visited.length === 50);
  const requestedMs = member.nowMs;
  member.verifier.request("a");
  await member.runUntil(() => member.verifier.requested?.state === "Clean");
  expect(member.visited.slice(50)).toEqual([...Array.from({ length: 100 }).keys()]);
  expect(member.nowMs - requestedMs).toBeLessThan(1000);
});

test("a requested pass starts over when a snapshot replaces the store", async () => {
  const member = new Member(100);
  await member.restart();
  member.verifier.request("a");
  await member.runUntil(() => member.visited.length === 50);
  member.replica.storeFolder = storeFolder(member.folder, 7);
  await member.runUntil(() => member.verifier.requested?.state === "Clean");
  expect(member.visited.slice(50)).toHaveLength(100);
});

test("a file that the member may not read fails the pass, and is not damage", async () => {
  const member = new Member(1);
  member.failure = new DiskError("open", "000005.ldb", Object.assign(new Error("denied"), { code: "EACCES" }));
  await member.restart();
  member.verifier.request("a");
  await member.runUntil(() => member.verifier.requested?.state !== "Running");
  expect(member.verifier.requested).toMatchObject({ state: "Failed", error: "open 000005.ldb: denied" });
  expect(member.verifier.damage).toEqual([]);
});

test("a lost file is reported within 10 s, survives a restart, and is dropped once it is back", async () => {
  const member = new Member(100);
  await member.restart();
  member.lost = [LOST];
  await member.runUntil(() => member.verifier.damage.length > 0);
  expect(member.nowMs).toBeLessThan(10_000);
  expect(existsSync(join(member.folder.member, "verification.json"))).toBe(true);
  member.lost = [];
  await member.restart();
  expect(member.verifier.damage).toEqual([LOST]);
  await member.runUntil(() => member.verifier.damage.length === 0);
  expect(member.visited).toContain(99);
});

test("a bad sector makes the member careful until a clean pass, and is not reported as damage", async () => {
  const member = new Member(1);
  await member.restart();
  const cause = Object.assign(new Error("I/O error"), { code: "EIO" });
  member.verifier.onUnreadable(new DiskError("read", join(member.replica.storeFolder, "000001.val"), cause));
  expect(member.verifier).toMatchObject({ damage: [], lastDamagedRevision: 1 });
  await member.runUntil(() => member.nowMs >= 10_000);
  expect(member.verifier.lastDamagedRevision).toBe(0);
});

test("a pass that fails does not confirm an earlier finding", async () => {
  const member = new Member(1);
  await member.restart();
  member.lost = [LOST];
  await member.runUntil(() => member.verifier.damage.length > 0);
  member.lost = [];
  member.failure = new DiskError("open", "000005.ldb", Object.assign(new Error("denied"), { code: "EACCES" }));
  member.verifier.request("a");
  await member.runUntil(() => member.verifier.requested?.state !== "Running");
  expect(member.verifier.requested?.state).toBe("Failed");
});
