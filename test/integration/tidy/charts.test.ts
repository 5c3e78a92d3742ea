import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { benchmarkCharts } from "#/tools/pictures/benchmark-charts.ts";
import { isDrawingOf } from "#/tools/pictures/chart-stamp.ts";
import { repositoryFiles } from "#/test/support/docs/manual.ts";

const charts = benchmarkCharts();

test("every chart shows the stored results of its benchmark", () => {
  const stale = [...charts].filter(
    ([path, chart]) => !existsSync(path) || !isDrawingOf(chart, readFileSync(path, "utf8")),
  );
  expect(
    stale.map(([path]) => path),
    "run `npm run generate`",
  ).toEqual([]);
});

test("docs/pictures holds only generated charts", () => {
  expect(repositoryFiles("docs/pictures").toSorted()).toEqual([...charts.keys()].toSorted());
});
