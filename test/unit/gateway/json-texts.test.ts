import { Readable } from "node:stream";
import { expect, test } from "vitest";
import type { CallMemory } from "../../../server/base/call-memory.ts";
import { jsonTexts } from "../../../server/gateway/json-texts.ts";

test("the longest piece of a stream stays counted, however short its value was, and no more than that", async () => {
  let keptBytes = 0;
  const memory = { keep: (bytes: number) => void (keptBytes += bytes) } as CallMemory;
  const pieces = ["{}".padEnd(100_000), ...Array.from({ length: 1000 }, () => "{}")];
  expect(await Readable.from(jsonTexts(Readable.from(pieces), 1_000_000, memory)).toArray()).toHaveLength(1001);
  expect(keptBytes).toBe(100_000);
});
