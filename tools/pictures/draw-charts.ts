import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import { barChartSpec } from "./bar-chart-spec.ts";
import { benchmarkCharts } from "./benchmark-charts.ts";
import { isDrawingOf, withStamp } from "./chart-stamp.ts";
import { chartSvg } from "./chart-svg.ts";

/** Draws the charts that are missing or stale. Only then does it install Vega-Lite, with the site's packages. */
export async function drawCharts(): Promise<void> {
  for (const [path, chart] of benchmarkCharts()) {
    const file = join(repositoryRoot, path);
    if (existsSync(file) && isDrawingOf(chart, readFileSync(file, "utf8"))) continue;
    writeFileSync(file, withStamp(chart, await chartSvg(barChartSpec(chart))));
  }
}
