import { expect, test } from "vitest";
import { isVersionAtLeast, sortVersions } from "#/operator/types/version-order.ts";

test("versions sort by their numbers, and a prerelease comes before its release", () => {
  const ascending = ["unknown", "0.9.0", "0.10.0-alpha.1", "0.10.0-rc.2", "0.10.0-rc.10", "0.10.0", "3.7"];
  expect(sortVersions(ascending.toReversed())).toEqual(ascending);
});

test.each([
  ["3.5.21", "3.5.21", true],
  ["3.5.9", "3.5.21", false],
  ["3.5.21-rc.1", "3.5.21", false],
  ["3.7.0-rc.1", "3.7", true],
  ["3.10.0", "3.8", true],
  ["", "3.5", false],
])("%j is at least %s: %s", (version, minimum, expected) => {
  expect(isVersionAtLeast(version, minimum)).toBe(expected);
});
