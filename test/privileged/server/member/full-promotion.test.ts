import { spawnSync } from "node:child_process";
import { cpSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { lostPrimary, memberFolder, volumeEntries } from "#/test/integration/server/member/standby/lost-primary.ts";
import { fileHashes, localKeys, Site } from "#/test/integration/server/member/standby/sites.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

// Mounting the small volume needs root.
test("a promotion on a full volume fails without a change, and works once it has space", async () => {
  const { standby, keys } = await lostPrimary();
  const { dataDir } = standby.server;
  const copy = tempFolder();
  cpSync(dataDir, copy, { recursive: true });
  expect(spawnSync("mount", ["-t", "tmpfs", "-o", "size=400m", "tmpfs", dataDir]).status).toBe(0);
  atEnd(() => void spawnSync("umount", ["--lazy", dataDir]));
  cpSync(copy, dataDir, { recursive: true });
  const site = new Site("west-2");
  const pod = await site.takeVolume(standby).start();
  const before = fileHashes(memberFolder(pod));
  const filler = join(dataDir, "lost+found");
  expect(() => writeFileSync(filler, Buffer.alloc(400 * 1024 * 1024))).toThrow("ENOSPC");
  for (const freedBytes of [0, 100_000, 1_000_000]) {
    writeFileSync(filler, Buffer.alloc(statSync(filler).size - freedBytes));
    const error = expect.stringMatching(/volume is full.*Expand the volume/) as string;
    expect(await site.promote(pod)).toEqual({ state: "Failed", error });
    expect(volumeEntries(pod)).toEqual(["lock", "lost+found", "member", "owner.json"]);
  }
  expect(fileHashes(memberFolder(pod))).toEqual(before);
  rmSync(filler);
  expect(await site.promote(pod)).toMatchObject({ state: "Prepared" });
  await site.permitRestore(pod);
  expect(await localKeys(pod)).toEqual(keys);
});
