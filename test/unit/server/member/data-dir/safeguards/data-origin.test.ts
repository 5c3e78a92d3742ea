import { expect, test } from "vitest";
import { OriginHasher } from "#/server/member/data-dir/safeguards/data-origin.ts";
import { readDatabase } from "#/server/storage/snapshot/snapshot-file.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";
import { gather } from "#/test/support/storage/snapshot-rows.ts";

test("a snapshot has the same origin in every release, so that members restored by different releases form a cluster", async () => {
  const file = await new SimulatedDisk().open("/auth.db", "create");
  await file.write([goldenFile("snapshots/auth.db")], 0);
  const hasher = new OriginHasher(0);
  await gather(hasher.hashRows(readDatabase(file)));
  expect(hasher.origin()).toBe("73a9283dbb1d885d061a6023a8482c44");
});
