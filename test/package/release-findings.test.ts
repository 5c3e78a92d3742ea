import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { must } from "../../server/base/assert.ts";
import { repositoryRoot } from "../../tools/repository-root.ts";
import { ensureReleaseBuilt, releaseFolder } from "../integration/promises/built-release.ts";
import { startBuiltMember } from "../integration/promises/members.ts";
import { RELEASES } from "../integration/promises/releases.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";
import type { ClusterMember } from "../support/members/cluster.ts";
import { filesEndingWith, findText, flipBit } from "../support/storage/damaged-files.ts";
import { waitUntil } from "../support/time/wait-until.ts";

/** These tests check the saved findings of damage against the releases. Run `npm run verify -- promises`. */

const BUILD_TIMEOUT_MS = 30 * 60_000;
const FINDING = "found damaged data";
const VALUE_BY_SUFFIX = { ".val": `large value ${"x".repeat(4000)}`, ".ldb": `small value ${"y".repeat(48)}` };

type Suffix = keyof typeof VALUE_BY_SUFFIX;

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
async function saveFinding(root: string, folder: string, suffix: Suffix): Promise<object> {
  const first = await startBuiltMember(root, folder);
  await first.client.put("key", VALUE_BY_SUFFIX[suffix]);
  await first.stop();
  const member = await startBuiltMember(root, folder);
  const text = VALUE_BY_SUFFIX[suffix].slice(0, 11);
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

describe.each(RELEASES.filter(({ savesFindings }) => savesFindings))("release $name", (release) => {
  const released = releaseFolder(release);
  beforeAll(() => ensureReleaseBuilt(release), BUILD_TIMEOUT_MS);

  describe("a finding that the release has saved", () => {
    test("is reported by the current build with its key and revision, if it is in a value file", async () => {
      const folder = tempFolder();
      const found = await saveFinding(released, folder, ".val");
      expect(found).toMatchObject({ key: "key", revision: 2 });
      expect(await finding(await startBuiltMember(repositoryRoot, folder))).toEqual(found);
    });

    test("is reported by the current build, which also checks and forgets the damaged rows, if it is in a table", async () => {
      const folder = tempFolder();
      const found = await saveFinding(released, folder, ".ldb");
      const savedRows = () => filesEndingWith(join(folder, "data"), "damaged-rows.json");
      expect(savedRows()).toHaveLength(1);
      const member = await startBuiltMember(repositoryRoot, folder);
      expect(await finding(member)).toEqual(found);
      expect(savedRows()).toEqual([]);
      expect((await member.client.range({ key: Buffer.from("key") })).kvs).toHaveLength(1);
    });
  });
});
