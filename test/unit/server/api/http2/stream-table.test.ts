import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Stream } from "#/server/api/http2/stream.ts";
import { StreamTable } from "#/server/api/http2/stream-table.ts";

/** A small set of stream IDs, many of which map to the same slot of the table. The set includes even IDs. */
const ids = fc.tuple(fc.nat(3), fc.constantFrom(0, 64, 128, 2 ** 31 - 64)).map(([low, high]) => high + low);

test("the stream table behaves like a Map", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), ids), { size: "large" }), (steps) => {
      const [table, model] = [new StreamTable<never>(), new Map<number, Stream<never>>()];
      for (const [isAdded, id] of steps) {
        expect(table.get(id)).toBe(model.get(id));
        if (!isAdded) {
          table.delete(id);
          model.delete(id);
        } else if (!model.has(id)) {
          const stream = new Stream<never>(id, 0, 0);
          table.add(stream);
          model.set(id, stream);
        }
        expect(table.size).toBe(model.size);
      }
      expect(new Set(table.values())).toEqual(new Set(model.values()));
    }),
  );
});
