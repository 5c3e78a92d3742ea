import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { KubectlResult } from "../../support/kubernetes/bare-api-server.ts";
import { CHART, template } from "./helm.ts";

/**
 * Renders the chart as `helm upgrade --reuse-values` from the first release does: the old chart's values replace the new
 * chart's defaults. `first-values.yaml` is the unchanged values.yaml of commit 6f304599.
 */
export function withFirstValues(values: readonly string[]): KubectlResult {
  const first = join(import.meta.dirname, "first-values.yaml");
  return renderCopy(values, (chart) => copyFileSync(first, join(chart, "values.yaml")));
}

/** Renders the chart under another version, as Flux does. */
export function withVersion(version: string): KubectlResult {
  return renderCopy([], (chart) => {
    const file = join(chart, "Chart.yaml");
    writeFileSync(file, readFileSync(file, "utf8").replace(/^version: .*/m, `version: ${version}`));
  });
}

function renderCopy(values: readonly string[], change: (chart: string) => void): KubectlResult {
  const chart = mkdtempSync(join(tmpdir(), "kvorum-chart-"));
  try {
    cpSync(CHART, chart, { recursive: true });
    change(chart);
    // Skip the CRDs. They are the same in every variant, and they cause most of the API server's work.
    return template(["crds.install=false", ...values], chart);
  } finally {
    rmSync(chart, { recursive: true, force: true });
  }
}
