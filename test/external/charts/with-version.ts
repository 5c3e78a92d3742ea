import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";
import { CHART, template } from "./helm.ts";

/** Renders the chart under another version, as Flux does. */
export function withVersion(version: string): KubectlResult {
  const chart = mkdtempSync(join(tmpdir(), "kvorum-chart-"));
  try {
    cpSync(CHART, chart, { recursive: true });
    const file = join(chart, "Chart.yaml");
    writeFileSync(file, readFileSync(file, "utf8").replace(/^version: .*/m, `version: ${version}`));
    // Skip the CRDs. They are the same in every variant, and they cause most of the API server's work.
    return template(["crds.install=false"], chart);
  } finally {
    rmSync(chart, { recursive: true, force: true });
  }
}
