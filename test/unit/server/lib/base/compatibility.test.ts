import { expect, test } from "vitest";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { PINS } from "#/tools/pins.ts";

// Scanners judge a member by this version, so it must not lag behind the release that the tests compare Kvorum with.
test("each mode reports the pinned release of etcd", () => {
  expect(Object.values(COMPATIBILITIES).map(({ version }) => version)).toEqual([
    PINS.etcd36.version,
    PINS.etcd37.version,
  ]);
});
