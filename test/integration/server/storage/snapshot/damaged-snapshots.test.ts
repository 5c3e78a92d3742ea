import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { explainError } from "#/server/cli/command-error.ts";
import { readStatus } from "#/server/cli/etcdutl/etcdutl.ts";
import { hashInThread } from "#/server/cli/etcdutl/hash-thread.ts";
import { cryptoRandom } from "#/server/lib/system/crypto-random.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { restoreSnapshot } from "#/server/member/data-dir/restore/restore-snapshot.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ETCD_BUCKETS, metaRows, putRow, slicesOf } from "#/test/support/storage/snapshot-rows.ts";
import { appendTrailer, writeDatabase } from "#/test/support/storage/write-database.ts";

const GOLDENS = ["empty", "keys100", "compacted", "auth", "tree3"];
const VARIANTS = 120;
const CLUSTER = { selfName: "a", token: "t", members: [{ name: "a", peerUrls: ["http://127.0.0.1:1"] }] };

/** Yields copies of a golden snapshot that are truncated, have one bit flipped, or are partly overwritten. */
function* damagedVariants(name: string): Generator<{ readonly description: string; readonly bytes: Uint8Array }> {
  const original = goldenFile(`snapshots/${name}.db`);
  const random = seededRandom(original.length);
  for (let i = 0; i < VARIANTS; i++) {
    const bytes = original.slice();
    const offset = random.below(i % 2 === 0 ? original.length : Math.min(original.length, 16_384));
    if (i % 3 === 0) {
      yield { description: `cut to ${offset}`, bytes: bytes.subarray(0, offset) };
    } else if (i % 3 === 1) {
      bytes[offset] = (bytes[offset] ?? 0) ^ (1 << random.below(8));
      yield { description: `bit flipped at ${offset}`, bytes };
    } else {
      for (let b = offset; b < Math.min(offset + 300, original.length); b++) bytes[b] = random.below(256);
      yield { description: `overwritten from ${offset}`, bytes };
    }
  }
}

async function outcome(run: () => Promise<unknown>): Promise<"done" | "refused"> {
  try {
    await run();
    return "done";
  } catch (error) {
    const explained = explainError(error);
    if (explained === undefined) throw error;
    expect(explained.line).not.toContain("\n");
    expect(explained.exitCode).not.toBe(0);
    return "refused";
  }
}

test.each(GOLDENS)(
  "status and restore of damaged copies of %s either succeed or fail with a one-line error and leave no files behind",
  async (name) => {
    const folder = tempFolder();
    const file = join(folder, "damaged.db");
    const root = join(folder, "made/data");
    const counts = { done: 0, refused: 0 };
    for (const { description, bytes } of damagedVariants(name)) {
      writeFileSync(file, bytes);
      counts[await outcome(() => readStatus(file))]++;
      const target = {
        random: cryptoRandom,
        folder: dataFolder(root, undefined),
        hasSeparateWalFolder: false,
        disk: nodeDisk,
      };
      const options = {
        ...target,
        openStore: openDiskStore,
        file,
        cluster: CLUSTER,
        bumpRevision: 0,
      };
      // The hash check detects every kind of damage.
      expect(await outcome(() => restoreSnapshot({ ...options, skipHashCheck: false })), description).toBe("refused");
      expect(readdirSync(folder), description).toEqual(["damaged.db"]);
      const unchecked = await outcome(() => restoreSnapshot({ ...options, skipHashCheck: true }));
      counts[unchecked]++;
      if (unchecked === "refused") expect(readdirSync(folder), description).toEqual(["damaged.db"]);
      else await nodeDisk.remove(join(folder, "made"));
    }
    expect(counts.refused).toBeGreaterThan(VARIANTS / 3);
  },
);

test("snapshot status and restore report a truncated file in one line, with exit code 1", () => {
  const folder = tempFolder();
  const file = join(folder, "damaged.db");
  writeFileSync(file, goldenFile("snapshots/auth.db").subarray(0, 9000));
  for (const args of [
    ["status", file],
    ["restore", file, "--skip-hash-check", "--data-dir", join(folder, "data")],
  ]) {
    const { status, stdout, stderr } = kvorumTool("etcdutl", "snapshot", ...args);
    const errors = stderr.split("\n").filter((line) => line !== "" && !line.includes("\tinfo\t"));
    expect({ status, stdout, errors }).toEqual({
      status: 1,
      stdout: "",
      errors: [expect.stringMatching(/^Error: .*is truncated/)],
    });
  }
  expect(readdirSync(folder)).toEqual(["damaged.db"]);
});

test("a file that is imported during its hash check reports any damage as a wrong hash, and leaves no files behind", async () => {
  const folder = tempFolder();
  const file = join(folder, "large.db");
  const puts = Array.from({ length: 100 }, (_, i) => putRow(i + 2, `key${String(i)}`, new Uint8Array(60_000)));
  await writeDatabase(nodeDisk, file, ETCD_BUCKETS, () => slicesOf([...puts, ...metaRows()]));
  await appendTrailer(nodeDisk, file);
  const original = readFileSync(file);
  const restore = (): Promise<void> =>
    restoreSnapshot({
      random: cryptoRandom,
      folder: dataFolder(join(folder, "data"), undefined),
      hasSeparateWalFolder: false,
      disk: nodeDisk,
      openStore: openDiskStore,
      file,
      cluster: CLUSTER,
      bumpRevision: 0,
      skipHashCheck: false,
      hashPrefix: hashInThread,
    });
  // The offsets lie in a page header, in a value, and in the header of the root.
  for (const offset of [8192, 20_000, original.length - 32 - 4096]) {
    writeFileSync(file, original.with(offset, 0xff));
    await expect(restore()).rejects.toThrow("expected sha256");
    expect(readdirSync(folder)).toEqual(["large.db"]);
  }
  writeFileSync(file, original);
  await restore();
  expect(readdirSync(join(folder, "data"))).toEqual(["member"]);
});
