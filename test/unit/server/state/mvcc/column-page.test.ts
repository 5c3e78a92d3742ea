import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BLOCK_KEYS, ColumnPages } from "#/server/state/mvcc/column-page.ts";

const PAGE_BLOCKS = 32;

test("no two blocks share columns, a page is added only if all are full, and an empty page is dropped", async () => {
  const runs = fc.array(fc.record({ takes: fc.nat(40), releases: fc.array(fc.nat(), { maxLength: 50, size: "max" }) }));
  await fc.assert(
    fc.property(runs, (steps) => {
      const [pages, blocks, seen] = [new ColumnPages(), [], new Set()];
      for (const { takes, releases } of steps) {
        for (let count = 0; count < takes; count++) {
          const inUse = new Set(blocks.map(({ page }) => page));
          const { page, blockOffset } = pages.take();
          const isNewPageDue = blocks.length === inUse.size * PAGE_BLOCKS;
          if (isNewPageDue ? seen.has(page) : !inUse.has(page)) throw new Error("the block is in the wrong page");
          if (blocks.some((block) => block.page === page && block.blockOffset === blockOffset))
            throw new Error("the block is in use");
          seen.add(page);
          blocks.push({ page, blockOffset });
        }
        for (const pick of releases.slice(0, blocks.length)) {
          const [{ page, blockOffset }] = blocks.splice(pick % blocks.length, 1);
          pages.release(page, blockOffset);
        }
      }
    }),
  );
});

test("the blocks of a page cover its columns exactly", () => {
  const pages = new ColumnPages();
  const blocks = Array.from({ length: PAGE_BLOCKS }, () => pages.take());
  const offsets = blocks.map(({ blockOffset }) => blockOffset).toSorted((a, b) => a - b);
  expect(offsets).toEqual(blocks.map((_, n) => n * BLOCK_KEYS));
  expect(blocks[0].page.order).toHaveLength(PAGE_BLOCKS * BLOCK_KEYS);
});
