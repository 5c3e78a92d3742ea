import { expect, test } from "vitest";
import { utf8Text } from "#/server/lib/base/utf8-text.ts";

test.each([
  ["", ""],
  ["61c3a4", "aä"],
  ["efbbbf61", "\uFEFFa"],
  ["efbfbd", "\uFFFD"],
  ["ff", undefined],
  ["61c3", undefined],
  ["c080", undefined],
  ["eda080", undefined],
])("decodes the bytes %j to %j", (hex, text) => {
  expect(utf8Text(Buffer.from(hex, "hex"))).toBe(text);
});
