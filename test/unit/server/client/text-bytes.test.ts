import { isUtf8 } from "node:buffer";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeText, encodeText } from "#/server/client/text-bytes.ts";

const piece = fc.oneof(
  fc.uint8Array({ maxLength: 4 }),
  fc.string({ unit: "binary", maxLength: 2 }).map((text) => Buffer.from(text)),
  // A surrogate, an overlong form, a code point beyond Unicode and a byte order mark.
  fc.constantFrom("edb280", "e08080", "f4908080", "efbbbf").map((hex) => Buffer.from(hex, "hex")),
);

test("any bytes survive the way through a string, and UTF-8 becomes its own text", async () => {
  await fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      const bytes = Buffer.concat(pieces);
      expect(Buffer.from(encodeText(decodeText(bytes)))).toEqual(bytes);
      expect(decodeText(bytes) === bytes.toString()).toBe(isUtf8(bytes));
    }),
  );
});

test.each(["\ud83d", "a\udc00", "\udd00"])(
  "refuses %j, which is half of a character and stands for no byte",
  (text) => {
    expect(() => encodeText(text)).toThrow(TypeError);
  },
);
