import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { parseDocument, type Scalar } from "yaml";
import { table } from "../reference/markdown.ts";
import { repositoryRoot } from "../repository-root.ts";

const RULE_FILE = "charts/kvorum/files/alerts.yaml";

interface Rule {
  readonly alert: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly runbook_url: string };
}

/** Lists the chart's alerts for docs/operator/monitoring.md, the critical ones first. */
export function alertsTable(): string {
  const document = parseDocument(readFileSync(join(repositoryRoot, RULE_FILE), "utf8"));
  const [{ rules }] = (document.toJS() as { readonly groups: readonly [{ readonly rules: readonly Rule[] }] }).groups;
  const rows = rules.map(({ alert, for: duration = "0m", labels, annotations }, index) => {
    const { comment } = document.getIn(["groups", 0, "rules", index, "alert"], true) as Scalar;
    if (!comment) throw new Error(`${RULE_FILE}: add a comment after "alert: ${alert}" that says when it fires`);
    const runbook = posix.relative("docs/operator", annotations.runbook_url).replace(/^monitoring\.md/, "");
    return [`[${alert}](${runbook})`, comment.trim(), duration, labels.severity] as const;
  });
  return table(
    ["Alert", "Fires when", "For", "Severity"],
    rows.toSorted((a, b) => a[3].localeCompare(b[3])),
  );
}
