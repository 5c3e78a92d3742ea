import { formatNumber, markdownTable } from "../shared/table.ts";
import type { Axis } from "./axis.ts";
import { curveValues, type Results } from "./results.ts";

/**
 * Renders the Markdown report for one axis, which is a quantity that the benchmark increases. The report has the setup,
 * one row for each measured value and server, and the failures.
 */
export function markdown({ name, unit, method, curves }: Axis, results: Results): string {
  const pointName = (point: number): string => `${formatNumber(point)} ${unit}`;
  const rows = curves.flatMap((curve) =>
    results.servers.map((server, index) => [
      index === 0 ? `${curve.step}: ${curve.title}` : "",
      server,
      ...curveValues(results, curve, server).map((value) => (value === undefined ? "" : formatNumber(value))),
    ]),
  );
  const sections = [
    `# Growth: ${name}`,
    method,
    markdownTable(["", ""], Object.entries(results.setup)),
    markdownTable(["Figure", "Server", ...results.points.map(pointName)], rows),
    ...results.failures.map(({ server, point, reason }) => `${server} at ${pointName(point)}: ${reason}`),
  ];
  return `${sections.join("\n\n")}\n`;
}
