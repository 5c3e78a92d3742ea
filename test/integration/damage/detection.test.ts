import { rmSync, truncateSync } from "node:fs";
import { expect, test, type TestContext } from "vitest";
import { must } from "../../../server/base/assert.ts";
import { Cluster, type ClusterMember } from "../../support/members/cluster.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { filesEndingWith, findText, flipBit } from "../../support/storage/damaged-files.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

const FINDING = "found damaged data";
const LARGE = `large value ${"x".repeat(4000)}`;
const SMALL = `small value ${"y".repeat(48)}`;

/** Starts a member with a record in a value file at revision 2, and one in a table of LevelDB at revision 3. */
async function memberWithData({ onTestFinished }: TestContext): Promise<ClusterMember> {
  const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.start();
  const member = cluster.member(0);
  await member.client.put("large", LARGE);
  await member.client.put("small", SMALL);
  await member.client.put("other", "intact");
  await member.stop();
  await cluster.start();
  return member;
}

async function finding(member: ClusterMember): Promise<unknown> {
  await member.logged(FINDING);
  return JSON.parse(must(member.lineWith(FINDING)));
}

const read = (member: ClusterMember, key: string): Promise<string> =>
  member.client.range({ key: Buffer.from(key) }).then(({ kvs }) => Buffer.from(must(kvs[0]).value).toString());

test.concurrent("a member reports a damaged value that no client reads, and keeps serving", async (context) => {
  const member = await memberWithData(context);
  await member.client.put("large", "overwritten");
  const file = flipBit(member.dataDir, ".val", "large value");
  expect(await finding(member)).toMatchObject({ level: "error", file, key: "large", revision: 2 });
  expect(await (await fetch(`${member.clientUrl}/metrics`)).text()).toContain("\nkvorum_damaged_files 1\n");
  expect(await read(member, "large")).toBe("overwritten");
});

test.concurrent.for([
  ["a deleted value file", ".val", rmSync],
  ["a truncated value file", ".val", (file: string) => truncateSync(file, 100)],
  ["a deleted table", ".ldb", rmSync],
  ["a deleted WAL segment", ".wal", rmSync],
] as const)("a running member reports %s", async ([, suffix, damage], context) => {
  const member = await memberWithData(context);
  const file = must(filesEndingWith(`${member.dataDir}/member`, suffix)[0]);
  damage(file);
  expect(await finding(member)).toMatchObject({ file });
  await member.client.put("other", "still served");
  expect(await read(member, "other")).toBe("still served");
});

test.concurrent("a member that reads a damaged value names its key and revision when it exits", async (context) => {
  const member = await memberWithData(context);
  flipBit(member.dataDir, ".val", "large value");
  await expect(read(member, "large")).rejects.toThrow("UNAVAILABLE");
  await member.ended();
  expect(member.lastLog(1)).toMatch(/000001\.val: .* \(key \\"large\\", revision 2\)/);
});

test.concurrent("a member does not start with a flipped bit in a table", async (context) => {
  const member = await memberWithData(context);
  await member.stop();
  const file = flipBit(member.dataDir, ".ldb", "small value");
  member.start();
  await expect(member.ready()).rejects.toThrow(`${file}: a block does not match its checksum at offset 0`);
});

test.concurrent("a running member serves no row from a table's block that it has found damaged", async (context) => {
  const member = await memberWithData(context);
  await waitUntil("the value is in a table", () => findText(member.dataDir, ".ldb", "small value"));
  const file = flipBit(member.dataDir, ".ldb", "small value");
  expect(await finding(member)).toMatchObject({ file });
  await expect(read(member, "small")).rejects.toThrow("UNAVAILABLE");
  await member.ended();
  expect(member.lastLog(1)).toContain(String.raw`(key \"small\", revision 3)`);
});
