import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { manifestPath } from "#/server/storage/leveldb/leveldb-manifest.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { MAX_UNTRIMMED_BYTES } from "#/server/storage/leveldb/prepare-files.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ageStore } from "#/test/support/storage/aged-store.ts";

vi.mock("node:fs/promises", async (original) => {
  const fs = await original();
  const refusal = Object.assign(new Error("operation not permitted"), { code: "EPERM" });
  return {
    ...fs,
    symlink: (file, link) => (link.includes("/volume/") ? Promise.reject(refusal) : fs.symlink(file, link)),
  };
});

test("a store with a large MANIFEST opens on a file system without symbolic links", async () => {
  const [folder, temporary] = [join(tempFolder(), "volume"), tempFolder()];
  await (await openLeveldownStore(folder)).close();
  await ageStore(folder, MAX_UNTRIMMED_BYTES + 1);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("TMPDIR", join(temporary, "missing"));
  await expect(openLeveldownStore(folder)).rejects.toThrow("operation not permitted");
  vi.stubEnv("TMPDIR", temporary);
  await (await openLeveldownStore(folder)).close();
  expect(statSync(await manifestPath(folder)).size).toBeLessThan(1000);
  expect(readdirSync(temporary)).toEqual([]);
});
