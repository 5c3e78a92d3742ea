import { expect, test } from "vitest";
import { importDatabase } from "#/server/member/data-dir/store/import-database.ts";
import { putRow } from "#/test/support/storage/snapshot-rows.ts";

async function* batches() {
  for (const main of [2, 3]) {
    yield [putRow(main, "k", new Uint8Array(1024 * 1024))];
    await new Promise(setImmediate);
  }
}

test.each([1, 2])("an import fails, and writes no more, if batch %d of 2 fails while it reads on", async (failing) => {
  let writes = 0;
  const write = async () => {
    if (++writes === failing) throw new Error("ENOSPC");
  };
  const plan = { visit: () => true, finish: () => [] };
  await expect(importDatabase(batches(), { write }, plan)).rejects.toThrow("ENOSPC");
  expect(writes).toBe(failing);
});
