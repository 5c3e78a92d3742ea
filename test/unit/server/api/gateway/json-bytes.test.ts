import * as fc from "fast-check";
import { expect, test } from "vitest";
import { jsonBytes } from "#/server/api/gateway/json-bytes.ts";

test("the bytes of a value are those of its JSON text", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit: "binary" }), (value) => {
      expect(Buffer.from(jsonBytes(value)).toString()).toBe(JSON.stringify(value));
    }),
  );
});
