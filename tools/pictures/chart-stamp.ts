import { createHash } from "node:crypto";
import { barChartSpec, COLORS, type BarChart } from "./bar-chart-spec.ts";

/**
 * Puts a checksum of the chart and of its drawing in front of the SVG. With it, `npm run check` can tell that a file
 * is stale or was edited, although it does not install the library that draws.
 */
export function withStamp(chart: BarChart, svg: string): string {
  const checksum = createHash("sha256")
    .update(JSON.stringify([barChartSpec(chart), COLORS, svg]))
    .digest("hex");
  return `<!-- Generated from test/bench/results by \`npm run generate\`. ${checksum} -->\n${svg}`;
}

/** Returns whether a file's text is the unchanged drawing of this chart. */
export function isDrawingOf(chart: BarChart, text: string): boolean {
  return text === withStamp(chart, text.slice(text.indexOf("\n") + 1));
}
