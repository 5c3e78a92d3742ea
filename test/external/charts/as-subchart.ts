import { cpSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { KubectlResult } from "#/test/support/kubernetes/bare-api-server.ts";
import { CHART, template } from "./helm.ts";

/** Renders a parent chart that includes this one on the usual condition, which Helm also passes to the subchart. */
export function asSubchart(isEnabled: boolean): KubectlResult {
  using parent = mkdtempDisposableSync(join(tmpdir(), "kvorum-parent-chart-"));
  cpSync(CHART, join(parent.path, "charts/kvorum"), { recursive: true });
  const dependencies = [{ name: "kvorum", version: ">=0.0.0-0", condition: "kvorum.enabled" }];
  const manifest = { apiVersion: "v2", name: "platform", version: "1.0.0", dependencies };
  writeFileSync(join(parent.path, "Chart.yaml"), JSON.stringify(manifest));
  return template([`kvorum.enabled=${String(isEnabled)},kvorum.crds.install=false,global.team=a`], parent.path);
}
