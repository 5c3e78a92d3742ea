import * as fc from "fast-check";
import { expect, test } from "vitest";
import { JsonSplitter } from "#/server/api/gateway/json-splitter.ts";

function split(pieces: readonly string[], maxLength = 1000): string[] {
  const splitter = new JsonSplitter(maxLength);
  const all = pieces.flatMap((piece) => [...splitter.push(piece)]);
  const rest = splitter.bufferedText();
  return rest === "" ? all : [...all, rest];
}

test.each<[string, readonly string[]]>([
  ["", []],
  [" \n ", []],
  ["{}{}", ["{}", "{}"]],
  [' {"a":"}{"} [1,[2]]', ['{"a":"}{"}', "[1,[2]]"]],
  ['{"a":"\\"}"}{"b":"\\\\"}', ['{"a":"\\"}"}', '{"b":"\\\\"}']],
  ["7 null true", ["7", "null", "true"]],
  ['"x""y"', ['"x"', '"y"']],
  ['{"cut":', ['{"cut":']],
  ["{bad", ["{bad"]],
  ["}{}", ["}", "{}"]],
])("splits %j into its values", (text, expected) => {
  expect(split([text])).toEqual(expected);
});

test("returns the same values wherever the chunk boundaries are", async () => {
  const value = fc.oneof(fc.object({ maxDepth: 2 }), fc.array(fc.string()));
  await fc.assert(
    fc.property(fc.array(value, { maxLength: 4 }), fc.array(fc.nat(200), { maxLength: 6 }), (values, cuts) => {
      const texts = values.map((item) => JSON.stringify(item));
      const whole = texts.join("\n");
      const offsets = [0, ...cuts.filter((cut) => cut < whole.length).toSorted((a, b) => a - b), whole.length];
      const pieces = offsets.slice(1).map((offset, index) => whole.slice(offsets[index], offset));
      expect(split(pieces, 1_000_000)).toEqual(texts);
    }),
  );
});

test("rejects an oversized value before it is complete", () => {
  expect(() => split([`{"a":"${"x".repeat(2000)}`])).toThrow("received message larger than max");
});

const list = (count: number): string => `[${"{},".repeat(count)}{}]`;

test("rejects a value with too many elements before it is complete, and does not count earlier values or string contents", () => {
  expect(split([list(200_000), list(200_000), JSON.stringify(list(300_000))], 1e7)).toHaveLength(3);
  expect(() => split([list(300_000).slice(0, -1)], 1e7)).toThrow("request-too-large");
});
