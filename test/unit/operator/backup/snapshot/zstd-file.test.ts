import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { constants, gzipSync, zstdCompressSync } from "node:zlib";
import { generateX25519Identity } from "age-encryption";
import { expect, test } from "vitest";
import { restoreSpaceBytes } from "#/operator/types/restore/restore-space.ts";
import { volumeBackup, writeKeyFile } from "#/test/support/backup/volume-backup.ts";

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

/** Returns a frame without a content size, whose header has the given flags and fields in place of its own. */
function frame(content: Buffer, ...header: readonly number[]): Buffer {
  const bytes = zstdCompressSync(content, { params: { [constants.ZSTD_c_contentSizeFlag]: 0 } });
  return Buffer.concat([bytes.subarray(0, 4), Buffer.from(header), bytes.subarray(6)]);
}
const windowOf = (log: number): number => (log - 10) << 3;
const skippableFrame = (variant: number): Buffer => Buffer.of(0x50 + variant, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7);

async function restoreEncoded(encode: (snapshot: Buffer) => Buffer): Promise<unknown> {
  const { file, take, restore } = volumeBackup();
  await take();
  rmSync(join(file, "../manifest.json"));
  writeFileSync(file, encode(readFileSync(file)));
  return await restore();
}

test.each([
  ["a window of 256 MiB", (bytes: Buffer) => frame(bytes, 0, windowOf(28))],
  [
    "several frames that each follow a skippable frame",
    (bytes: Buffer) =>
      Buffer.concat(
        [bytes.subarray(0, 999), bytes.subarray(999)].flatMap((part) => [skippableFrame(0), zstdCompressSync(part)]),
      ),
  ],
  ["the last kind of skippable frame", (bytes: Buffer) => Buffer.concat([skippableFrame(15), zstdCompressSync(bytes)])],
])("a snapshot that is compressed with %s restores", async (_, encode) => {
  expect(await restoreEncoded(encode)).toMatchObject({ marker: { revision: 14 } });
});

test.each([
  ["a window above 2 GiB", (bytes: Buffer) => frame(bytes, 0, windowOf(32))],
  ["a dictionary", (bytes: Buffer) => frame(bytes, 1, windowOf(20), 9)],
  ["gzip", (bytes: Buffer) => gzipSync(bytes)],
])("for a snapshot that is compressed with %s, the error names that cause", async (cause, encode) => {
  await expect(restoreEncoded(encode)).rejects.toMatchObject({
    code: "Foreign",
    message: expect.stringMatching(`compressed with ${cause}.*: decompress it`) as string,
  });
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
