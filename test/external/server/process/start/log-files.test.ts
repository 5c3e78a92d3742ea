import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createServer } from "#/test/support/members/start-members.ts";

test.each([
  ["file://FOLDER/a%20b.log", [], "a b.log"],
  ["FOLDER/new/folder/etcd.log", ["--enable-log-rotation"], "new/folder/etcd.log"],
])("--log-outputs=%s %j writes the same file as in etcd", async (output, flags, file) => {
  for (const server of ["etcd", "source"]) {
    const folder = tempFolder();
    const member = await createServer(serverBinary(server).command, tempFolder(), flags);
    member.start(`--log-outputs=${output.replace("FOLDER", folder)}`);
    await expect.poll(() => readFileSync(join(folder, file), "utf8"), { message: server }).toContain("ready to serve");
    await member.kill();
  }
});
