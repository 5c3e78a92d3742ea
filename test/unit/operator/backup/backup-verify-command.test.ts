import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { backupVerify } from "#/operator/backup/backup-verify-command.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("the group can read the copy that is kept for a restore, and other users cannot", async () => {
  const [root, keepFolder, workFolder, key] = [tempFolder(), tempFolder(), tempFolder(), "ns/x/a.db"];
  mkdirSync(join(root, "ns/x"), { recursive: true });
  writeFileSync(join(root, key), goldenFile("snapshots/keys100.db"));
  const environment = { log: () => undefined, resultFile: join(workFolder, "result") };
  expect(await backupVerify({ store: `file://${root}`, key, workFolder, keepFolder }, environment)).toBe(0);
  const modes = ["ns", "ns/x", key].map((path) => statSync(join(keepFolder, path)).mode & 0o777);
  expect(modes).toEqual([0o750, 0o750, 0o640]);
});
