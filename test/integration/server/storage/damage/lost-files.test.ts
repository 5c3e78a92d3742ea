import { copyFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { filesEndingWith, findText } from "#/test/support/storage/damaged-files.ts";
import { LoneMember } from "./lone-member.ts";

/** A member must not acknowledge writes that go to an open file which its next start cannot find. */

const large = (name: string): string => `value of ${name}`.padEnd(4000, ".");
const LATER_VALUES = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`later-${i}`, large(`later-${i}`)]));

function replaceWithCopy(file: string): void {
  copyFileSync(file, `${file}.copy`);
  renameSync(`${file}.copy`, file);
}

const LOSSES = [
  ["deleted", (file: string) => rmSync(file)],
  ["replaced with a copy", replaceWithCopy],
] as const;

async function flushedMember(context: TestContext): Promise<LoneMember> {
  const member = await LoneMember.create();
  context.onTestFinished(() => member.cluster.destroy());
  await (await member.start()).put({ first: large("first") });
  await flush(member);
  return member;
}

function flush({ server }: LoneMember): Promise<unknown> {
  return server.client.call(Maintenance.method.hash, {});
}

function fileOf({ server }: LoneMember, pattern: RegExp): string {
  return must(
    filesEndingWith(join(server.dataDir, "member"), "").find((path) => pattern.test(path) && !path.includes("/lock/")),
  );
}

test.concurrent.for(LOSSES)("large values go to a new file after the value file is %s", async ([, lose], context) => {
  const member = await flushedMember(context);
  const file = fileOf(member, /\.val$/);
  const copy = join(member.server.folder, "copy");
  copyFileSync(file, copy);
  lose(file);
  await member.put(LATER_VALUES);
  await member.server.stop();
  expect(findText(member.server.dataDir, ".val", "value of later-0")?.file).toMatch(/000002\.val$/);
  copyFileSync(copy, file);
  expect(await (await member.start()).readAll()).toEqual({ first: large("first"), ...LATER_VALUES });
});

test.concurrent.for(LOSSES)("the same holds if it is %s before a process's first write", async ([, lose], context) => {
  const member = await flushedMember(context);
  await member.server.stop();
  await member.start();
  lose(fileOf(member, /\.val$/));
  await member.put(LATER_VALUES);
  await member.server.stop();
  expect(findText(member.server.dataDir, ".val", "value of later-0")?.file).toMatch(/000002\.val$/);
});

test.concurrent.for(LOSSES)("the store keeps every write after LevelDB's log is %s", async ([, lose], context) => {
  const member = await flushedMember(context);
  lose(fileOf(member, /\/\d+\.log$/));
  await member.put(LATER_VALUES);
  await flush(member);
  await member.server.kill();
  // A restore from the store alone shows what the store has.
  rmSync(join(member.server.dataDir, "member/wal"), { recursive: true });
  expect(await member.restore("--skip-hash-check")).toMatchObject({ isRestored: true });
  expect(await (await member.start()).readAll()).toEqual({ first: large("first"), ...LATER_VALUES });
});

test.concurrent.for(
  LOSSES.flatMap(([loss, lose]) => [
    ["LevelDB's manifest", loss, /MANIFEST-\d+$/, lose] as const,
    ["the WAL's newest segment", loss, /\.wal$/, lose] as const,
  ]),
)("a member acknowledges nothing more after %s is %s", async ([, , pattern, lose], context) => {
  const member = await flushedMember(context);
  const file = fileOf(member, pattern);
  lose(file);
  await member.server.logged("this member has lost its files", 20_000);
  expect(JSON.parse(must(member.server.lineWith("this member has lost its files")))).toMatchObject({ file });
  await expect(member.put({ late: "1" })).rejects.toThrow("server stopped");
});
