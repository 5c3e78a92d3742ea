import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Crc32cStream } from "#/server/lib/base/crc32c-stream.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";

test("the checksum of a stream is that of its parts together, whenever it is read", async () => {
  const part = fc.tuple(fc.constantFrom(0, 1, 17, 2047, 2048, 2048, 2048, 2049, 20_000), fc.nat(20));
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 60, size: "max" }), (parts) => {
      const stream = new Crc32cStream();
      let expected = 0;
      const reads = parts.flatMap(([length, seed]) => {
        const bytes = Uint8Array.from({ length }, (_, n) => n * seed + length);
        stream.add(bytes);
        expected = crc32c(bytes, expected);
        return seed === 0 ? [stream.value - expected] : [];
      });
      expect([...reads, stream.value - expected].filter((difference) => difference !== 0)).toEqual([]);
    }),
    { numRuns: 40 },
  );
});
