import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { debianPrometheus } from "../../tools/programs/debian-prometheus.ts";
import { mixinBinaries } from "../../tools/programs/mixin-binaries.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { checkRules } from "./alerts/check-rules.ts";
import { checkScraped } from "./alerts/check-scraped.ts";
import { renderedChart } from "./alerts/rendered-chart.ts";

const HELP = `npm run suite -- alerts [options]

Tests the chart's alerts and dashboard, as Helm renders them. promtool evaluates the rules on made-up series. Then a real
Prometheus scrapes real members and the operator: every query must find its series, and stopping two members must fire an alert.

  --rules-only   run only the tests with promtool
`;

const { values } = parseArgs({
  options: { "rules-only": { type: "boolean", default: false }, help: { type: "boolean", default: false } },
});
if (values.help) {
  console.log(HELP);
  process.exit(0);
}

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  const binaries = debianPrometheus() ?? mixinBinaries();
  const chart = renderedChart();
  const folder = mkdtempSync(join(tmpdir(), "kvorum-alerts-"));
  try {
    checkRules(verdicts, chart, binaries, folder);
    if (!values["rules-only"]) await checkScraped(verdicts, chart, binaries, folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
