import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { expect, test } from "vitest";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import type { Disk } from "#/server/lib/ports/disk.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { discardReplacedData, finishReplacement, replaceData } from "#/server/member/data-dir/restore/replacement.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

function write(folder: string, names: readonly string[], content: string): void {
  for (const name of names) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}

/** Creates a data directory with a member's data, and restored data beside it. */
function createDataDir(): string {
  const root = tempFolder();
  for (const name of ["lost+found", "lock"]) mkdirSync(join(root, name));
  write(root, ["owner.json", "restored.json", "member/wal/0.wal"], "old");
  write(join(root, "restoring.new"), ["restored.json", "member/wal/0.wal"], "new");
  return root;
}

const namesIn = (folder: string): readonly string[] => readdirSync(folder).toSorted();
const contentOf = (root: string, name: string): string => readFileSync(join(root, name), "utf8");

function expectReplaced(root: string): void {
  expect(namesIn(root)).toEqual(["former", "lock", "lost+found", "member", "restored.json"]);
  expect(contentOf(root, "member/wal/0.wal")).toBe("new");
  expect(namesIn(join(root, "former"))).toEqual(["member", "owner.json", "restored.json"]);
  expect(contentOf(root, "former/member/wal/0.wal")).toBe("old");
}

test("restored data replaces the old data, which is kept until it is explicitly discarded", async () => {
  const root = createDataDir();
  const folder = dataFolder(root, undefined);
  expect(await finishReplacement(nodeDisk, folder)).toBe(false);
  await replaceData(nodeDisk, folder, { keepsFormer: true });
  expectReplaced(root);
  expect(await discardReplacedData(nodeDisk, folder)).toBe(true);
  expect(namesIn(root)).toEqual(["lock", "lost+found", "member", "restored.json"]);
  expect(await discardReplacedData(nodeDisk, folder)).toBe(false);
});

test.each([true, false])(
  "a second replacement deletes the data from the first, which was never used, and keeps the original data",
  async (keepsFormer) => {
    const root = createDataDir();
    const folder = dataFolder(root, undefined);
    await replaceData(nodeDisk, folder, { keepsFormer: true });
    write(join(root, "restoring.new"), ["restored.json", "member/wal/0.wal"], "newer");
    await replaceData(nodeDisk, folder, { keepsFormer });
    expect(contentOf(root, "member/wal/0.wal")).toBe("newer");
    expect(contentOf(root, "former/member/wal/0.wal")).toBe("old");
  },
);

/**
 * Returns a disk that fails from change number `crashAt` on. Only changes to direct children of the data directory or
 * of `former` count.
 */
function crashingDisk(root: string, crashAt: number): { readonly disk: Disk; readonly hasDied: () => boolean } {
  let changes = 0;
  const change = (path: string): void => {
    const isCounted = dirname(path) === root || basename(dirname(path)) === "former";
    if (isCounted && ++changes >= crashAt) throw new Error("the process is killed");
  };
  const disk: Disk = {
    ...nodeDisk,
    rename: async (from, to) => {
      change(to);
      await nodeDisk.rename(from, to);
    },
    remove: async (path) => {
      change(path);
      await nodeDisk.remove(path);
    },
    makeFolder: async (path) => {
      change(path);
      await nodeDisk.makeFolder(path);
    },
  };
  return { disk, hasDied: () => changes >= crashAt };
}

test("after a crash at any point, the next process either finds the data untouched or completes the replacement", async () => {
  const outcomes = { begun: 0, untouched: 0 };
  for (let crashAt = 1; ; crashAt++) {
    const root = createDataDir();
    const namesBefore = namesIn(root);
    const folder = dataFolder(root, undefined);
    const { disk, hasDied } = crashingDisk(root, crashAt);
    await replaceData(disk, folder, { keepsFormer: true }).catch(() => undefined);
    if (!hasDied()) break;
    if (await finishReplacement(nodeDisk, folder)) {
      outcomes.begun++;
      expectReplaced(root);
    } else {
      outcomes.untouched++;
      expect(namesIn(root).filter((name) => name !== "replacing.json.new")).toEqual(namesBefore);
    }
  }
  expect(outcomes.untouched).toBeGreaterThan(1);
  expect(outcomes.begun).toBeGreaterThan(5);
});
