import type { BuildableCommit } from "./built-release.ts";

/**
 * The release whose interfaces must keep working, and from which a rolling upgrade must work. After changing it, record
 * its interfaces: `npm test -- test/external/package/releases --update`.
 */
export const LAST_RELEASE: BuildableCommit = { name: "e8db7215", commit: "e8db7215dc231bba2f9d8d8a3fb50511de5a7baa" };
