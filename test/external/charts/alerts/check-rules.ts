import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CLUSTER_REASONS } from "#/operator/types/cluster/condition-reason.ts";
import { promtoolError } from "#/test/support/metrics/prometheus.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { renderedChart, type RenderedChart, type Rule } from "./rendered-chart.ts";
import { CASES, HEALTHY, MINUTES, type RuleCase } from "./rule-cases.ts";

const ALERTS_FILE = "../../../../charts/kvorum/files/alerts.yaml";

/** Runs promtool to check the chart's rules and to evaluate them on the series of each case. */
export function checkRules(verdicts: Verdicts, chart: RenderedChart, binaries: string, folder: string): void {
  const promtool = (description: string, args: readonly string[]): void => {
    const problem = promtoolError(binaries, args, folder);
    verdicts.check(problem === undefined, `${description}${problem === undefined ? "" : `: ${problem}`}`);
  };
  promtool("the chart's file is a rule file", ["check", "rules", join(import.meta.dirname, ALERTS_FILE)]);
  for (const ruleCase of CASES) {
    const { groups, rules } = ruleCase.values === undefined ? chart : renderedChart(ruleCase.values);
    writeFileSync(join(folder, "rules.yaml"), JSON.stringify({ groups }));
    writeFileSync(join(folder, "case.yaml"), JSON.stringify(promtoolTest(ruleCase, rules)));
    const names = ruleCase.firing.map(({ alert }) => alert).join(", ");
    promtool(`${ruleCase.name}: ${names || "no alert"}`, ["test", "rules", "case.yaml"]);
  }
  const tested = new Set(CASES.flatMap(({ firing }) => firing.map(({ alert }) => alert)));
  for (const { alert, expr, annotations } of chart.rules) {
    const reasons = [...expr.matchAll(/reason[=!~]+"([^"]*)"/g)].flatMap(([, names]) => names.split("|"));
    verdicts.check(
      tested.has(alert) &&
        annotations["runbook_url"]?.startsWith("docs/") &&
        reasons.every((name) => name in CLUSTER_REASONS),
      `${alert} has a case and a runbook, and names only existing reasons`,
    );
  }
}

function promtoolTest({ series, firing }: RuleCase, rules: readonly Rule[]): object {
  const input = Object.entries({ ...HEALTHY, ...series }).filter(([, values]) => values !== undefined);
  const expected = ({ alert, labels: { severity }, annotations }: Rule) =>
    firing
      .filter((firingAlert) => firingAlert.alert === alert)
      .map(({ labels, summary, description = annotations["description"] }) => ({
        exp_labels: { namespace: "shop", cluster: "db", severity, ...labels },
        exp_annotations: { ...annotations, summary, description },
      }));
  return {
    rule_files: ["rules.yaml"],
    tests: [
      {
        interval: "1m",
        input_series: input.map(([name, values]) => ({ series: name, values })),
        alert_rule_test: rules.map((rule) => ({
          eval_time: `${String(MINUTES)}m`,
          alertname: rule.alert,
          exp_alerts: expected(rule),
        })),
      },
    ],
  };
}
