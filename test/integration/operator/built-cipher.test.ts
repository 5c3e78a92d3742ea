import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Decrypter, generateIdentity } from "age-encryption";
import { expect, test } from "vitest";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { goldenFile } from "../../support/golden.ts";
import { snapshotMember } from "../../support/snapshot-member.ts";
import { tempFolder } from "../../support/temp-folder.ts";

const KEY = "ns/x/uid/b/snapshot.db";

test("the library's own cipher opens a backup that the built program has encrypted and read back", async () => {
  const [store, work, identity] = [tempFolder(), tempFolder(), await generateIdentity()];
  writeFileSync(join(work, "key.txt"), identity);
  const { endpoint } = await snapshotMember();
  await promisify(execFile)(join(repositoryRoot, "dist/bin/kvorum-operator"), [
    "backup-upload",
    `--store=file://${store}`,
    `--encryption-key-file=${join(work, "key.txt")}`,
    `--key=${KEY}`,
    "--backup=b",
    "--cluster-uid=uid",
    "--external",
    `--endpoint=${endpoint}`,
    `--work-folder=${work}`,
  ]);
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  const plain = await decrypter.decrypt(readFileSync(join(store, KEY)));
  expect(Buffer.compare(plain, goldenFile("snapshots/keys100.db"))).toBe(0);
});
