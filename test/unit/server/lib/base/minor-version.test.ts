import { expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { validateMigrationPlan, parseStoredVersion, storageVersionRow } from "#/server/lib/base/minor-version.ts";

test.each([
  ["3.5.0", "3.6.0", undefined],
  ["3.6.0", "3.5.0", undefined],
  ["3.6.0", "3.6.0", undefined],
  ["3.7.0", "3.7.0", undefined],
  ["3.6.0", "3.7.0", 'version "3.7.0" is not supported'],
  ["3.5.0", "3.9.0", 'version "3.7.0" is not supported'],
  ["3.9.0", "3.6.0", 'version "3.9.0" is not supported'],
  ["3.6.0", "3.4.0", 'version "3.5.0" is not supported'],
  ["3.4.0", "3.6.0", 'version "3.5.0" is not supported'],
  ["4.5.0", "4.6.0", 'version "4.6.0" is not supported'],
  ["3.6.0", "4.0.0", "changing major storage version is not supported"],
])("validating a migration from %s to %s returns %s", (from, to, expectedError) => {
  expect(
    validateMigrationPlan(must(parseStoredVersion(from)), must(parseStoredVersion(to)), { major: 3, minor: 6 }),
  ).toBe(expectedError);
});

test("the storage version row exists only from 3.6 on", () => {
  expect(storageVersionRow({ major: 3, minor: 5 })).toBeUndefined();
  expect(storageVersionRow({ major: 3, minor: 6 })).toBe("3.6.0");
});
