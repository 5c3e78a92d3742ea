import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { debianPrometheus } from "#/tools/programs/debian-prometheus.ts";
import { mixinBinaries } from "#/tools/programs/mixin-binaries.ts";
import { suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { checkRules } from "./check-rules.ts";
import { checkScraped } from "./check-scraped.ts";
import { renderedChart } from "./rendered-chart.ts";

const values = suiteCommand(
  "alerts",
  `Tests the chart's alerts and dashboard, as Helm renders them. promtool evaluates the rules on made-up series. Then a real
Prometheus scrapes real members and the operator: every query must find its series, and stopping two members must fire an alert.`,
)
  .option("--rules-only", "run only the tests with promtool", false)
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const binaries = debianPrometheus() ?? mixinBinaries();
  const chart = renderedChart();
  const folder = mkdtempSync(join(tmpdir(), "kvorum-alerts-"));
  try {
    checkRules(verdicts, chart, binaries, folder);
    if (!values.rulesOnly) await checkScraped(verdicts, chart, binaries, folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
