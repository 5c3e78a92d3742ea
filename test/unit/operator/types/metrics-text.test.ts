import { expect, test } from "vitest";
import { sampleLabels, sampleLines, seriesValue } from "#/operator/types/metrics-text.ts";

const TEXT = `# HELP keys Number of keys.
keys_total 7
keys{path="a} b"} 2
keys 1.5e+03 1700000000000
limit +Inf
`;

test.each([
  ["keys", 1500],
  ['keys{path="a} b"}', 2],
  ["limit", Infinity],
  ["key", undefined],
])("the series %s has the value %s", (series, value) => {
  expect(seriesValue(TEXT, series)).toBe(value);
});

test("a label's value may contain any text", () => {
  const [sample] = sampleLines(`${String.raw`keys{prefix="a\",b=\"} \\n\n`}\u2028",limit=""} 1`);
  expect(sampleLabels(sample)).toEqual({ prefix: 'a",b="} \\n\n\u2028', limit: "" });
});
