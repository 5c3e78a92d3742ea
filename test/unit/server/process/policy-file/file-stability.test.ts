import { expect, test } from "vitest";
import { FileStability } from "#/server/process/policy-file/file-stability.ts";

test.each([
  ["has grown in place", { inode: 1n, sizeBytes: 101 }, 1],
  ["was replaced by a shorter one", { inode: 2n, sizeBytes: 2 }, 1],
  ["is missing", {}, 1],
  ["has shrunk in place", { inode: 1n, sizeBytes: 99 }, 10],
  ["was replaced by an empty one", { inode: 2n, sizeBytes: 0 }, 10],
])("a file that %s (%o) is stable after %i further polls", (_title, state, polls) => {
  const stability = new FileStability({ version: "old", inode: 1n, sizeBytes: 100 });
  stability.poll({ ...state, version: "earlier" });
  const results = Array.from({ length: 20 }, () => stability.poll({ ...state, version: "new" }));
  expect(results.indexOf(true)).toBe(polls);
});
