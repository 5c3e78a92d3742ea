import { expect, test } from "vitest";
import { fetchSpace, spaceProblem, uploadSpace } from "#/operator/plan/backup/job-space.ts";
import { etcdBackup, etcdCluster } from "#/test/support/operator/operator-objects.ts";

const GIB = 2 ** 30;
const resources = { limits: { "ephemeral-storage": "3Gi" } };

const storeWith = (spec) => ({ metadata: { name: "s" }, spec });
const ENCRYPTED = { encryption: {} };
/** The rows of x-0 take 3686 bytes. */
const MEMBERS = [
  { name: "x-0", dbSizeBytes: 2 * GIB, dbSizeInUseBytes: 6 * 4096 },
  { name: "x-1", dbSizeBytes: 4 * GIB, dbSizeInUseBytes: 7 * 4096 },
  { name: "x-2" },
];
const MEASURED = { ...etcdCluster({ storage: { size: "32Gi" } }), status: { members: MEMBERS } };

test.each([
  ["one copy of the largest member", {}, {}, MEASURED, 3686, 6],
  ["one copy of the named member", {}, { member: "x-0" }, MEASURED, 3686, 3],
  ["the quota if that member's size is unknown", {}, { member: "x-2" }, MEASURED, 0, 21],
  ["a compressed copy", { compression: "Zstd" }, {}, MEASURED, 3686, 11],
  ["an encrypted copy, which is no smaller", ENCRYPTED, {}, MEASURED, 2 * 3686, 11],
  ["a compressed and encrypted copy", { ...ENCRYPTED, compression: "Zstd" }, {}, MEASURED, 3686, 11],
  ["a copy of a volume's store", {}, { fromVolume: true }, MEASURED, 3686, 11],
  ["three databases in a rebuild", {}, { fromArchive: {} }, MEASURED, 0, 31],
  ["8 GiB of an external etcd", {}, { external: {} }, MEASURED, 0, 11],
  ["8 GiB of an unknown cluster", {}, {}, undefined, 0, 11],
])("a backup's Job has room for %s", (_, store, spec, cluster, minBytes, gibibytes) => {
  const backup = { ...etcdBackup(), spec };
  expect(uploadSpace(storeWith(store), backup, cluster, [])).toEqual({ minBytes, volumeBytes: gibibytes * GIB });
});

test.each([
  ["a plain snapshot", {}, { sizeBytes: 2 * GIB }, 2, 3],
  ["a snapshot that may be encrypted", ENCRYPTED, { sizeBytes: 2 * GIB }, 2, 6],
  ["a compressed snapshot", ENCRYPTED, { sizeBytes: 2 * GIB, uncompressedBytes: 4 * GIB }, 6, 8],
  ["a snapshot of unknown size", {}, {}, 0, 41],
])("a download has room for %s", (_, store, sizes, min, volume) => {
  expect(fetchSpace(storeWith(store), "restore", sizes, MEASURED)).toEqual({
    minBytes: min * GIB,
    volumeBytes: volume * GIB,
  });
});

test.each([
  ["check", { resources }, 3],
  ["check", undefined, 5],
  ["restore", { resources }, 5],
])("a %s with the store's Job settings %j is limited to %d GiB", (purpose, jobs, gibibytes) => {
  const target = etcdCluster({ resources: { limits: { "ephemeral-storage": "5Gi" } } });
  expect(fetchSpace(storeWith({ jobs }), purpose, {}, target).limitBytes).toBe(gibibytes * GIB);
});

test.each([
  ["its ephemeral storage", undefined, GIB, /limit is 1Gi: set spec.jobs.scratch .* to 2Gi$/],
  ["a scratch volume", { scratch: { size: "1Gi" } }, undefined, /scratch.size .* is 1Gi: .* to 2Gi$/],
])("a Job is refused only if it cannot fit %s", (_, jobs, limitBytes, remedy) => {
  const problemOf = (minBytes) => spaceProblem(storeWith({ jobs }), { minBytes, volumeBytes: 2 * GIB, limitBytes });
  expect([problemOf(GIB), problemOf(GIB + 1)]).toEqual([
    undefined,
    { reason: "NoSpace", message: expect.stringMatching(remedy) },
  ]);
});
