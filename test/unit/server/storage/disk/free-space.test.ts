import { statfs } from "node:fs/promises";
import { expect, test, vi } from "vitest";
import { freeBytes } from "#/server/storage/disk/free-space.ts";

vi.mock("node:fs/promises", () => ({ statfs: vi.fn<typeof statfs>() }));

const EXT4 = { type: 0, bsize: 4096, frsize: 4096, blocks: 100, bfree: 20, bavail: 10, files: 100, ffree: 50 };

test.each([
  ["ext4", EXT4, 40_960],
  ["virtiofs, which prefers transfers of 1 MiB", { ...EXT4, bsize: 2 ** 20 }, 40_960],
  ["a file system that does not count its inodes", { ...EXT4, files: 0, ffree: 0 }, 40_960],
  ["a file system that is almost out of inodes", { ...EXT4, ffree: 15 }, 0],
])("the free space is right on %s", async (_, stats, bytes) => {
  vi.mocked(statfs).mockResolvedValue(stats);
  expect(await freeBytes("/data")).toBe(bytes);
});
