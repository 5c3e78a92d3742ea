import { expect, test } from "vitest";
import { prefixRange, readPages } from "#/operator/plugin/members/key-pages.ts";

/** Reads from a member that returns these pages of keys in turn. Each but the last announces more. */
async function read(...pages: readonly (readonly string[])[]) {
  const responses = pages.map((keys, index) => ({
    kvs: keys.map((key) => ({ key: Buffer.from(key), value: Buffer.alloc(0) })),
    more: index < pages.length - 1,
  }));
  const client = { kv: { range: () => Promise.resolve(responses.shift()) } };
  return (await Array.fromAsync(readPages(client, prefixRange("")))).flat().map(({ key }) => String(key));
}

test("the keys of all pages are read, also if the last page is empty", async () => {
  expect(await read(["a", "b"], ["c"], [])).toEqual(["a", "b", "c"]);
});

test.each([
  ["is empty", [["a"], [], ["b"]]],
  ["is repeated", [["a"], ["a"], ["b"]]],
])("a read fails if a page that announces more %s", async (_, pages) => {
  await expect(read(...pages)).rejects.toThrow("no later key");
});
