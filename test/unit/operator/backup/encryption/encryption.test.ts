import { createHash } from "node:crypto";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import { decrypterFor } from "#/operator/backup/encryption/age-cipher.ts";
import { readEncryptionKeys } from "#/operator/backup/encryption/encryption-keys.ts";
import { toJobError } from "#/operator/backup/job/job-error.ts";
import { failedResult } from "#/operator/backup/job/job-result.ts";
import { verifyBackup } from "#/operator/backup/operations/verify-backup.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { goldenFile, goldenPath } from "#/test/support/harness/golden.ts";
import { testJobDependencies } from "#/test/support/backup/test-job-dependencies.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { volumeBackup, writeKeyFile } from "#/test/support/backup/volume-backup.ts";

test("with a key, the snapshot is stored encrypted, and the manifest records the recipient and the stored size and checksum", async () => {
  const { file, workFolder, take } = volumeBackup();
  const identity = await generateX25519Identity();
  const manifest = await take(writeKeyFile(identity));
  const stored = readFileSync(file);
  expect(stored.subarray(0, 22).toString()).toBe("age-encryption.org/v1\n");
  expect(manifest).toMatchObject({
    encryptedFor: await identityToRecipient(identity),
    sizeBytes: stored.length,
    sha256: createHash("sha256").update(stored).digest("hex"),
    revision: 14,
    hashKV: 1_487_948_429,
  });
  expect(readdirSync(workFolder)).toEqual([]);
});

test("after a key rotation, the old key still decrypts its backups and new backups use the new key", async () => {
  const { take, verify, restore } = volumeBackup();
  const [oldIdentity, newIdentity] = [await generateX25519Identity(), await generateHybridIdentity()];
  await take(writeKeyFile(oldIdentity));
  const keyFileWithBoth = writeKeyFile(newIdentity, oldIdentity);
  expect(await verify(keyFileWithBoth)).toMatchObject({ summary: { revision: 14 } });
  expect(await restore(keyFileWithBoth)).toMatchObject({ kind: "Restored", marker: { revision: 14 } });
  const { encryptedFor } = await volumeBackup().take(keyFileWithBoth);
  expect(encryptedFor).toBe(await identityToRecipient(newIdentity));
});

test("ignores whitespace and comments around a key", async () => {
  const identity = await generateX25519Identity();
  const keys = await readEncryptionKeys(testJobDependencies(), writeKeyFile("  # indented", `  ${identity} \t\r`, " "));
  const recipient = await identityToRecipient(identity);
  expect(keys).toEqual({ recipient, recipients: [recipient], identities: [identity] });
});

test("a restore without the right key fails with a remedy and leaves the volume unchanged", async () => {
  const { data, take, restore } = volumeBackup();
  const { encryptedFor = "" } = await take(writeKeyFile(await generateX25519Identity()));
  await expect(restore()).rejects.toMatchObject({
    code: "KeyNotFound",
    message: expect.stringMatching(
      `is encrypted for ${encryptedFor}: set the store's spec.encryption.keySecretRef to the Secret that holds its key$`,
    ) as string,
  });
  await expect(restore(writeKeyFile(await generateX25519Identity()))).rejects.toMatchObject({
    code: "KeyNotFound",
    message: expect.stringMatching(
      /none of the store's keys can decrypt it: append its key to key.txt in the store's encryption Secret$/,
    ) as string,
  });
  expect(readdirSync(data)).toEqual([]);
});

test("a damaged file key is reported as damage, or as possible damage if no manifest has the checksum", async () => {
  const { file, take, restore } = volumeBackup();
  const keyFile = writeKeyFile(await generateX25519Identity());
  await take(keyFile);
  const stored = readFileSync(file);
  const fileKeyOffset = stored.indexOf("\n", stored.indexOf("-> X25519")) + 1;
  stored.write(stored[fileKeyOffset] === "A".charCodeAt(0) ? "B" : "A", fileKeyOffset);
  writeFileSync(file, stored);
  await expect(restore(keyFile)).rejects.toThrow(/its SHA-256 is \w+, expected/);
  for (const name of readdirSync(dirname(file))) if (name.endsWith(".json")) rmSync(join(dirname(file), name));
  await expect(restore(keyFile)).rejects.toThrow(
    /append its key to .+\. If no key is missing there, the file is damaged$/,
  );
});

test("shortens a long recipient in the error message so that the remedy is not truncated", async () => {
  const { take, verify } = volumeBackup();
  const { encryptedFor = "" } = await take(writeKeyFile(await generateHybridIdentity()));
  expect(encryptedFor.length).toBeGreaterThan(1500);
  const error: unknown = await verify().catch((reason: unknown) => reason);
  expect(failedResult(toJobError(error)).error).toMatchObject({
    code: "KeyNotFound",
    message: expect.stringMatching(/ for age1pq1.{20,40}….{8}: set the store's .+ that holds its key$/) as string,
  });
});

test.each([
  ["-----BEGIN AGE ENCRYPTED FILE-----\nYWdl", /: encrypt it with age without -a/],
  ["age-encryption.org/v1\n-> scrypt c2FsdA 18\n", /encrypt it for the store's key with age -r$/],
])("a manually encrypted file that starts with %o is reported as foreign, not as damaged", async (content, advice) => {
  const { file, verify } = volumeBackup();
  writeFileSync(file, content);
  const message = expect.stringMatching(advice) as string;
  await expect(verify(writeKeyFile(await generateX25519Identity()))).rejects.toMatchObject({
    code: "Foreign",
    message,
  });
});

test("a header without an end is refused after 2 MiB, and not read into memory", async () => {
  let sentBytes = 0;
  const endless = new ReadableStream({
    start: (controller) => controller.enqueue(Buffer.from("age-encryption.org/v1\n-> X25519 ")),
    pull(controller) {
      sentBytes += 2 ** 18;
      if (sentBytes > 2 ** 23) controller.close();
      else controller.enqueue(Buffer.alloc(2 ** 18, "A"));
    },
  });
  await expect(decrypterFor([await generateHybridIdentity()]).decrypt(endless)).rejects.toThrow("header is larger");
  expect(sentBytes).toBeLessThan(2 ** 22);
});

test("reports a damaged backup before it reports a missing key", async () => {
  const { file, take, verify } = volumeBackup();
  await take(writeKeyFile(await generateX25519Identity()));
  const stored = readFileSync(file);
  stored[30_000]! ^= 1;
  writeFileSync(file, stored);
  await expect(verify()).rejects.toMatchObject({ code: "Damaged" });
});

test("unencrypted backups stay readable while the store's key file is missing, but a new backup fails", async () => {
  const { take, verify, restore } = volumeBackup();
  expect((await take()).encryptedFor).toBeUndefined();
  const missing = join(tempFolder(), "key.txt");
  expect(await verify(missing)).toMatchObject({ summary: { revision: 14 } });
  expect(await restore(missing)).toMatchObject({ kind: "Restored" });
  await expect(volumeBackup().take(missing)).rejects.toMatchObject({ code: "ReferenceNotFound" });
});

test("the copy that verification keeps for a restore is decrypted", async () => {
  const [root, keepFolder] = [tempFolder(), tempFolder()];
  writeFileSync(join(root, "a.age"), goldenFile("snapshots/keys100.db.age"));
  const keyFile = goldenPath("snapshots/keys100.key.txt");
  const store = new VolumeStore(nodeDisk, root);
  await verifyBackup({ store, key: "a.age", keyFile, workFolder: "", keepFolder, dependencies: testJobDependencies() });
  expect(readdirSync(keepFolder)).toEqual(["a.age"]);
  expect(readFileSync(join(keepFolder, "a.age")).equals(goldenFile("snapshots/keys100.db"))).toBe(true);
});

test("restores a snapshot that the age tool encrypted, and detects damage to it", async () => {
  const { file, verify, restore } = volumeBackup();
  const encrypted = Buffer.from(goldenFile("snapshots/keys100.db.age"));
  writeFileSync(file, encrypted);
  const keyFile = goldenPath("snapshots/keys100.key.txt");
  expect(await restore(keyFile)).toMatchObject({ kind: "Restored", marker: { revision: 14 } });
  // There is no manifest with a checksum, so decryption must detect the damage.
  encrypted[30_000]! ^= 1;
  writeFileSync(file, encrypted);
  await expect(verify(keyFile)).rejects.toMatchObject({
    code: "Damaged",
    message: expect.stringMatching(/is corrupt: it cannot be decrypted \(.+\); use another backup$/) as string,
  });
});

test.each([
  "",
  "# only a comment",
  "secret",
  "AGE-SECRET-KEY-1QQQ",
  "age1uw4wjd6mmgrnpv6zln6p2mkppz9q0qx7x0g2ay3kdwqy9rz9cp2s3zx74g",
])("rejects a key file that contains %o without revealing its content", async (line) => {
  const reading = readEncryptionKeys(testJobDependencies(), writeKeyFile(line));
  await expect(reading).rejects.toMatchObject({
    code: "StoreInvalid",
    message: "key.txt in the store's encryption Secret is not a list of age keys: set it to the output of age-keygen",
  });
});
