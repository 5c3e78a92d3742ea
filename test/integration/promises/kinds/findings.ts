import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { expect } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { filesEndingWith, findText, flipBit, pointerBytes } from "#/test/support/storage/damaged-files.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { CURRENT_LAYOUT, layoutOf } from "../data-layout.ts";
import { startBuiltMember } from "../members.ts";
import { HERE, type SampleKind } from "../sample.ts";

const FINDING = "found damaged data";

/** A saved finding of damage in a value file. The next member reports it with its key and revision. */
export const valueFinding: SampleKind = {
  write: (root) => saveFinding(root, ".val", `large value ${"x".repeat(4000)}`),
  async check(root, found) {
    expect(found).toMatchObject({ key: "key", revision: 2 });
    expect(await finding(await startBuiltMember(root, HERE))).toEqual(found);
  },
};

/** A saved finding of damage in a table. The next member reports it, and checks and forgets the damaged rows. */
export const tableFinding: SampleKind = {
  write: (root) => saveFinding(root, ".ldb", `small value ${"y".repeat(48)}`),
  async check(root, found) {
    // Rows with checksums need no list of the damaged ones.
    const hasChecksums = Number.parseInt(layoutOf({ dataDir: "data" }).format, 10) >= 4;
    expect(filesEndingWith("data", "damaged-rows.json")).toHaveLength(hasChecksums ? 0 : 1);
    const member = await startBuiltMember(root, HERE);
    expect(await finding(member)).toEqual(found);
    expect(filesEndingWith("data", "damaged-rows.json")).toEqual([]);
    expect((await member.client.range({ key: Buffer.from("key") })).kvs).toHaveLength(1);
  },
};

async function finding(member: ClusterMember): Promise<object> {
  await member.logged(FINDING);
  const { file, reason, key, revision } = JSON.parse(must(member.lineWith(FINDING))) as Record<string, unknown>;
  // The migration moves the store.
  return { file: basename(String(file)), reason, key, revision };
}

/**
 * Lets a member find a flipped bit in a file with this suffix, and kills it once it has saved the finding. It then
 * repairs the file, so that the next process can only know of the damage from what was saved.
 */
async function saveFinding(root: string, suffix: string, value: string): Promise<object> {
  const first = await startBuiltMember(root, HERE);
  await first.client.put("key", value);
  await first.stop();
  const member = await startBuiltMember(root, HERE);
  const isPointer = suffix === ".ldb" && layoutOf(member).format === CURRENT_LAYOUT.format;
  const text = isPointer ? pointerBytes(2) : value.slice(0, 11);
  const { file } = await waitUntil("the value is in its file", () => findText(member.dataDir, suffix, text));
  const intact = readFileSync(file);
  flipBit(member.dataDir, suffix, text);
  const found = await finding(member);
  expect(found).toMatchObject({ file: basename(file) });
  await waitUntil("the finding is saved", () => findText(member.dataDir, "verification.json", file));
  await member.kill();
  writeFileSync(file, intact);
  return found;
}
