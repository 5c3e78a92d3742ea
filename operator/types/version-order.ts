import { coerce, compare, satisfies } from "semver";

/** Checks whether a version is at least `minimum`. A minimum such as 3.7 includes the prereleases of 3.7.0. */
export function isVersionAtLeast(version: string, minimum: string): boolean {
  return satisfies(comparable(version), `>=${minimum}`, { includePrerelease: true });
}

/** Sorts versions, the oldest first. A prerelease comes before its release. */
export function sortVersions(versions: readonly string[]): readonly string[] {
  return versions.toSorted((a, b) => compare(comparable(a), comparable(b)));
}

/** A member may report any text. One without a version number counts as the oldest. */
function comparable(version: string): string {
  return coerce(version, { includePrerelease: true })?.version ?? "0.0.0";
}
