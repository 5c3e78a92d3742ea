import { expect, test } from "vitest";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { put } from "./store-machine.ts";

test("a store's size counts its value files once", async ({ onTestFinished }) => {
  const store = await openDiskStore(tempFolder());
  onTestFinished(() => store.close());
  const emptyBytes = await store.sizeOnDisk();
  await put(store, [1, 2], 100_000);
  expect(Math.round(((await store.sizeOnDisk()) - emptyBytes) / 100_000)).toBe(2);
});
