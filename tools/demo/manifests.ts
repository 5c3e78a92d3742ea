import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** Returns the text of one of the chart's examples. */
export function readChartExample(name: string): string {
  return readFileSync(join(repositoryRoot, "charts/kvorum/examples", name), "utf8");
}
