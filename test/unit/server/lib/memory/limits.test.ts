import { expect, test } from "vitest";
import { clientLimits } from "#/server/lib/memory/client-limits.ts";
import { MAX_INDEX_SHARE, pooledBytes, storeLimits } from "#/server/lib/memory/limits.ts";

const MIB = 1024 * 1024;

test.each([
  [256, 0, 0, [120, 8.5, 8.5, 17, 64]],
  [256, 64, 0, [56, 4.5, 4.5, 9, 45]],
  [256, 0, 120, [120, 1, 1, 2, 10]],
  [1024, 0, 0, [512, 24, 46, 92, 256]],
  [65_536, 0, 0, [32_768, 24, 256, 256, 16_384]],
])(
  "with %i MiB, of which the index takes %i and connections %i, the limits are %j",
  (memory, data, standing, expected) => {
    const limits = clientLimits(memory * MIB, data * MIB, standing * MIB);
    const { connectionBytes, requestBytes, eventBytes, responseBytes, maxResponseBytes } = limits;
    expect(
      [connectionBytes, requestBytes, eventBytes, responseBytes, maxResponseBytes].map((bytes) => bytes / MIB),
    ).toEqual(expected);
  },
);

test.each([206, 256, 512, 1024, 8192])(
  "with %i MiB and a full index, the index, the shares and the cache or an overdraft fit in their pool",
  (mebibytes) => {
    const memory = mebibytes * MIB;
    const indexBytes = storeLimits(memory, true).dataMemoryBytes * MAX_INDEX_SHARE;
    for (const standingBytes of [0, clientLimits(memory, indexBytes, 0).connectionBytes]) {
      const limits = clientLimits(memory, indexBytes, standingBytes);
      const shares = limits.requestBytes + limits.eventBytes + limits.responseBytes;
      expect(shares + Math.max(limits.maxResponseBytes, limits.spareBytes)).toBeLessThanOrEqual(
        (limits.trafficBytes * 7) / 8,
      );
      expect(indexBytes + standingBytes + limits.trafficBytes).toBeLessThanOrEqual(pooledBytes(memory));
    }
  },
);

test.each([206, 256, 512, 1024, 8192])(
  "with %i MiB, two full indexes and the clients leave room for the process and its garbage",
  (mebibytes) => {
    const memory = mebibytes * MIB;
    const { dataMemoryBytes } = storeLimits(memory, true);
    for (const standingBytes of [0, clientLimits(memory, dataMemoryBytes, 0).connectionBytes]) {
      const { trafficBytes } = clientLimits(memory, dataMemoryBytes, standingBytes);
      expect(dataMemoryBytes + standingBytes + trafficBytes + 64 * MIB + memory / 8).toBeLessThanOrEqual(memory);
    }
  },
);

test.each([
  [256, true, 16],
  [512, true, 48],
  [1024, true, 256],
  [16_384, true, 4096],
  [1024, false, 256],
  [65_536, false, 512],
])("with %i MiB of memory (container limit: %s), the value cache may grow to %i MiB", (memory, hasLimit, cache) => {
  expect(storeLimits(memory * 2 ** 20, hasLimit).valueCacheBytes).toBe(cache * 2 ** 20);
});

test("the Raft log in memory grows with a container limit, but not with the size of the machine", () => {
  expect([storeLimits(4096 * MIB, true).logBytes, storeLimits(65_536 * MIB, false).logBytes]).toEqual([
    128 * MIB,
    32 * MIB,
  ]);
});

test("the data memory limit leaves headroom for the process, and is at least a quarter of a small container limit", () => {
  expect([96, 256, 512].map((memory) => storeLimits(memory * MIB, true).dataMemoryBytes / MIB)).toEqual([24, 128, 352]);
});
