import { mkdirSync } from "node:fs";
import { rename } from "node:fs/promises";
import { expect, test, vi } from "vitest";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { VerificationFile } from "#/server/member/verification/verification-file.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

test("a save that still waits in the thread pool does not replace the record of an exit", async () => {
  const folder = dataFolder(tempFolder(), undefined);
  mkdirSync(folder.member);
  const file = new VerificationFile(folder, "store");
  const atExit = { damage: [{ file: "1.val", reason: "flipped" }], hasFailedAtStart: true };
  const renamed = vi.spyOn(nodeDisk, "rename").mockImplementationOnce((from, to) => {
    file.writeBeforeExit(atExit);
    return rename(from, to);
  });
  await file.write({ damage: [] });
  expect(renamed).toHaveBeenCalledOnce();
  vi.restoreAllMocks();
  expect(await file.read()).toEqual(atExit);
});
