import { readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** An example of the chart. */
export function readChartExample(name: string): string {
  return readFileSync(join(repositoryRoot, "charts/kvorum/examples", name), "utf8");
}
