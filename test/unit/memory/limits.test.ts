import { expect, test } from "vitest";
import { memoryLimits } from "../../../server/memory/limits.ts";

const MIB = 1024 * 1024;

test.each([
  [512, 32, 128, 128],
  [8192, 256, 2048, 1024],
  [65_536, 256, 16_384, 4096],
])(
  "%i MiB of memory allow %i MiB for responses, %i for one response and %i for clients",
  (memory, all, one, clients) => {
    expect(memoryLimits(memory * MIB)).toEqual({
      responseBudgetBytes: all * MIB,
      maxResponseBytes: one * MIB,
      maxClientBytes: clients * MIB,
    });
  },
);
