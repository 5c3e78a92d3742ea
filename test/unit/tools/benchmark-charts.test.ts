import { expect, test } from "vitest";
import type { BarChart } from "#/tools/pictures/bar-chart-spec.ts";
import { isDrawingOf, withStamp } from "#/tools/pictures/chart-stamp.ts";
import { figureText, reportRows } from "#/tools/pictures/stored-report.ts";

const rows = reportRows(`
## One client

| Step              | Figure     | etcd  | Kvorum               |
| ----------------- | ---------- | ----- | -------------------- |
| get **disturbed** | per second | 6,161 | 0.25 (at most 1)     |
|                   | p99, ms    |       | 41 **missed**        |
| put               | p99, ms    | 1e+21 | not measured on 3 GB |
`);

test("a row with an empty first cell belongs to the step above it", () => {
  expect(rows.map(({ section, subject }) => `${section}: ${subject}`)).toEqual([
    "One client: get",
    "One client: get",
    "One client: put",
  ]);
});

test.each([
  [0, "etcd", "6,161"],
  [0, "Kvorum", "0.25"],
  [1, "Kvorum", "41"],
])("the figure of row %i for %s is %s, without its target", (row, column, text) => {
  expect(figureText(rows[row], column)).toBe(text);
});

test.each([
  [1, "etcd"],
  [2, "etcd"],
  [2, "Kvorum"],
  [0, "another server"],
])("row %i has no figure for %s, which is an error and not a bar of zero", (row, column) => {
  expect(() => figureText(rows[row], column)).toThrow(`no figure in the column "${column}"`);
});

const chartWith = (value: number): BarChart => ({
  title: "Gets",
  notes: [],
  scale: "shared",
  pairs: [{ name: "get", Kvorum: { value, label: String(value) }, etcd: { value: 1, label: "1" } }],
});

test("a drawing is stale once a figure changes or the file is edited", () => {
  const text = withStamp(chartWith(2), "<svg>2</svg>\n");
  expect(isDrawingOf(chartWith(2), text)).toBe(true);
  expect(isDrawingOf(chartWith(3), text)).toBe(false);
  expect(isDrawingOf(chartWith(2), text.replace("<svg>2", "<svg>3"))).toBe(false);
});
