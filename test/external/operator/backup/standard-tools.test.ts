import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { generateX25519Identity } from "age-encryption";
import { expect, test } from "vitest";
import { volumeBackup, writeKeyFile } from "#/test/support/backup/volume-backup.ts";

async function plainSnapshot(): Promise<Buffer> {
  const { file, take } = volumeBackup();
  await take();
  return readFileSync(file);
}

test("zstd opens a compressed backup", async () => {
  const { file, take } = volumeBackup();
  await take(undefined, "zstd");
  expect(execFileSync("zstd", ["--decompress", "--stdout", file])).toEqual(await plainSnapshot());
});

test("age and zstd open a compressed and encrypted backup", async () => {
  const { file, take } = volumeBackup();
  const keyFile = writeKeyFile(await generateX25519Identity());
  await take(keyFile, "zstd");
  const input = execFileSync("age", ["--decrypt", "-i", keyFile, file]);
  expect(execFileSync("zstd", ["--decompress"], { input })).toEqual(await plainSnapshot());
});

test.each([
  ["zstd", "-19"],
  ["zstd", "--long=28"],
  ["zstd", "--long=31"],
  ["pzstd", "-3"],
])("a snapshot that %s %s compressed restores without a manifest", async (program, flag) => {
  const { file, restore } = volumeBackup();
  writeFileSync(file, execFileSync(program, [flag], { input: await plainSnapshot() }));
  expect(await restore()).toMatchObject({ marker: { revision: 14 } });
});

test.each(["gzip", "bzip2", "xz"])(
  "the error for a snapshot that %s compressed names that program",
  async (program) => {
    const { file, restore } = volumeBackup();
    writeFileSync(file, execFileSync(program, { input: await plainSnapshot() }));
    await expect(restore()).rejects.toThrow(`is compressed with ${program}`);
  },
);
