import { mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { watchFolders } from "../../../../server/host/disk/folder-watch.ts";
import { silentLogger } from "../../../support/network/peer-member.ts";
import { tempFolder } from "../../../support/harness/temp-folder.ts";

test.each<[string, (folder: string) => void]>([
  ["removed", (folder) => rmSync(folder, { recursive: true })],
  [
    "replaced",
    (folder) => {
      renameSync(folder, `${folder}.old`);
      mkdirSync(folder);
    },
  ],
])("logs an error only after a running member's folder is %s", async (_, change) => {
  const error = vi.fn();
  const folder = join(tempFolder(), "member");
  mkdirSync(folder);
  await watchFolders([folder], { ...silentLogger, error }, 5);
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(error).not.toHaveBeenCalled();
  change(folder);
  await vi.waitFor(() => expect(error).toHaveBeenCalledWith(expect.stringContaining("snapshot save"), { folder }));
});
