import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generateX25519Identity } from "age-encryption";
import { expect, test } from "vitest";
import { restoreSpaceBytes } from "../../../../../operator/types/restore/restore-space.ts";
import { volumeBackup, writeKeyFile } from "../../../../support/backup/volume-backup.ts";

test.each([false, true])(
  "a compressed backup has format 2, verifies and restores (encrypted: %s)",
  async (isEncrypted) => {
    const { sizeBytes: uncompressedBytes } = await volumeBackup().take();
    const { file, workFolder, take, verify, restore } = volumeBackup();
    const keyFile = isEncrypted ? writeKeyFile(await generateX25519Identity()) : undefined;
    const manifest = await take(keyFile, "zstd");
    expect(manifest).toMatchObject({
      formatVersion: 2,
      compression: "zstd",
      uncompressedBytes,
      sizeBytes: readFileSync(file).length,
    });
    expect(manifest.sizeBytes).toBeLessThan(uncompressedBytes / 2);
    expect(await verify(keyFile)).toMatchObject({ uncompressedBytes, manifest });
    expect(await restore(keyFile)).toMatchObject({ marker: { revision: 14, hashKV: manifest.hashKV } });
    expect(readdirSync(workFolder)).toEqual([]);
  },
);

test("an uncompressed backup keeps format 1, and restores", async () => {
  const { take, restore } = volumeBackup();
  const manifest = await take();
  expect(manifest.formatVersion).toBe(1);
  expect(JSON.stringify(manifest)).not.toContain("compress");
  expect(await restore()).toMatchObject({ marker: { revision: 14 } });
});

test.each([
  ["truncated", (bytes: Buffer) => bytes.subarray(0, -100)],
  ["overwritten", (bytes: Buffer) => bytes.fill(7, 100, 120)],
])("a compressed file that is %s and has no manifest is reported as damaged", async (_, damage) => {
  const { file, data, take, restore } = volumeBackup();
  await take(undefined, "zstd");
  rmSync(join(file, "../manifest.json"));
  writeFileSync(file, damage(readFileSync(file)));
  await expect(restore()).rejects.toMatchObject({ code: "Damaged" });
  expect(readdirSync(data)).toEqual([]);
});

test("a restore checks the free space against the uncompressed size", async () => {
  let freeBytes = Infinity;
  const { take, restore } = volumeBackup({ freeBytes: () => Promise.resolve(freeBytes) });
  const { uncompressedBytes = 0 } = await take(undefined, "zstd");
  freeBytes = restoreSpaceBytes(uncompressedBytes) - 1;
  await expect(restore()).rejects.toMatchObject({ code: "NoSpace" });
  freeBytes++;
  expect(await restore()).toMatchObject({ kind: "Restored" });
});

test("a Job refuses a snapshot above its pod's limit, although the node's disk has space", async () => {
  await expect(volumeBackup({ spaceLimitBytes: 1000 }).take()).rejects.toThrow(
    /1000 bytes are free.*spec.jobs.scratch/,
  );
});
