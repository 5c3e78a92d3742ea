import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { SAMPLE_KINDS } from "./sample-kinds.ts";
import { enterTempFolder, storedSamples, unpackSample } from "./sample.ts";

/** Custom resources need an API server, so `test/external/package/release-data.test.ts` checks them. */
const samples = storedSamples().filter(({ kind }) => kind !== "custom-resources");

test.each(samples)("the current build opens the sample $kind of $commit", async (sample) => {
  enterTempFolder();
  await SAMPLE_KINDS[sample.kind].check(repositoryRoot, unpackSample(sample));
});

test.each([
  ["6f304599", "stopped", "data/member/format", 1],
  ["6f304599", "backup", "ns/x/uid/nightly/manifest.json", { formatVersion: 1 }],
  ["719ebaf0", "stopped", "data/member/wal/kvorum.json", { format: 1 }],
  ["58d16e21", "stopped-without-value-files", "data/member/format", 1],
  ["58d16e21", "stopped", "data/member/format", 2],
  ["8b92159a", "value-finding", "data/member/verification.json", { format: 1 }],
  ["e79108a9", "former-standby", "data/member/format", 3],
  ["e79108a9", "stopped-sites", "m1/data/member/format", 3],
  ["e79108a9", "crashed-sites", "m0/data/member/format", 3],
  ["e79108a9", "compressed-backup", "ns/x/uid/nightly/manifest.json", { formatVersion: 2 }],
  ["e35f926d", "converted", "m0/data/member/compatibility.json", { format: 1 }],
  ["e35f926d", "half-converted-to-kvorum", "m0/data/proxy", { format: 1 }],
  ["e35f926d", "uncommitted-conversion-to-etcd", "m0/data/proxy", { format: 1 }],
  ["e35f926d", "committed-conversion-to-etcd", "m0/data/proxy", { format: 1 }],
  ["e8db7215", "stopped", "data/member/format", 4],
  ["e8db7215", "crashed", "data/member/format", 4],
  ["e8db7215", "half-migrated", "data/member/format", 4],
  ["e8db7215", "half-converted-to-kvorum", "m0/data/proxy", { format: 2 }],
  ["e8db7215", "committed-conversion-to-etcd", "m0/data/proxy", { format: 2 }],
  ["e8db7215", "descent", "heir/ns/x/uid/nightly/manifest.json", { formatVersion: 1, ancestors: [{}] }],
  ["e8db7215", "seeding", "stages.json", { Done: { cluster: { status: { lineage: { cause: "Restore" } } } } }],
  ["ab1a204d", "stopped", "data/member/format", 5],
  ["ab1a204d", "crashed", "data/member/format", 5],
])("in the sample of %s named %s, the file %s has the format %j", (commit, kind, file, format) => {
  enterTempFolder();
  unpackSample({ commit, kind });
  expect([JSON.parse(readFileSync(file, "utf8"))]).toMatchObject([format]);
});

test("every kind has a stored sample", () => {
  expect(new Set(storedSamples().map(({ kind }) => kind))).toEqual(new Set(Object.keys(SAMPLE_KINDS)));
});

test("the sample of a crash within a large entry has an unfinished revision", () => {
  enterTempFolder();
  unpackSample({ commit: "f11897c1", kind: "crashed-in-large-entry" });
  expect(readFileSync("data/member/format", "utf8")).toBe("5 unfinished\n");
});
