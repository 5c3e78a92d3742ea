import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { Decrypter, generateIdentity } from "age-encryption";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { snapshotMember } from "#/test/support/backup/snapshot-member.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { nodeOptions } from "#/test/support/processes/node-options.ts";

const KEY = "ns/x/uid/b/snapshot.db";
const COUNTER = pathToFileURL(join(repositoryRoot, "test/support/backup/count-cipher-bytes.mjs")).href;

test("the built operator encrypts and verifies a backup with the native cipher, and the age library can decrypt it", async () => {
  const [store, workFolder, identity] = [tempFolder(), tempFolder(), await generateIdentity()];
  writeFileSync(join(workFolder, "key.txt"), identity);
  const { endpoint } = await snapshotMember();
  const countFile = join(tempFolder(), "cipher-bytes.json");
  const env = { ...process.env, ...nodeOptions(`--import=${COUNTER}`), CIPHER_BYTES_FILE: countFile };
  const args = [
    "backup-upload",
    `--store=file://${store}`,
    `--encryption-key-file=${join(workFolder, "key.txt")}`,
    `--key=${KEY}`,
    "--backup=b",
    "--cluster-uid=uid",
    "--external",
    `--endpoint=${endpoint}`,
    `--work-folder=${workFolder}`,
  ];
  await promisify(execFile)(join(repositoryRoot, "dist/bin/kvorum-operator"), args, { env });
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  const plaintext = await decrypter.decrypt(readFileSync(join(store, KEY)));
  expect(Buffer.compare(plaintext, goldenFile("snapshots/keys100.db"))).toBe(0);
  // The native cipher and age's own cipher write the same bytes, so only the byte counts show that the build uses the
  // native one.
  expect(JSON.parse(readFileSync(countFile, "utf8"))).toEqual({
    createCipheriv: plaintext.length,
    createDecipheriv: plaintext.length,
  });
});
