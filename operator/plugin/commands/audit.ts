import { Option, type Command } from "commander";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { coverageTable, linesTable, toSeconds } from "../audit/audit-text.ts";
import { lastPolicyChangeMs } from "../audit/policy-loads.ts";
import { readAuditLogs, type AuditLogs } from "../audit/read-audit-logs.ts";
import { inOrder, narrowToPrefix } from "../audit/select-lines.ts";
import { undoHint } from "../audit/undo-hint.ts";
import { parseDuration } from "../flag-values.ts";
import { outputOption, serialize, type OutputFormat } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";

interface Flags {
  readonly prefix: string;
  readonly since: number;
  readonly output?: OutputFormat;
}

/** Registers `kubectl kvorum audit CLUSTER`, which merges the audit lines in the logs of the members' pods. */
export function addAudit(program: Command, open: OpenSession): void {
  program
    .command("audit")
    .description("show who changed, deleted or read which keys, from the members' audit logs")
    .argument("<cluster>")
    .option("--prefix <text>", "show only the keys with this prefix", "")
    .addOption(
      new Option("--since <duration>", "how far to look back").argParser(parseDuration).default(3_600_000, "1h"),
    )
    .addOption(outputOption())
    .action(async (name: string, flags: Flags) => audit(await open(), name, flags));
}

async function audit(session: Session, name: string, { prefix, since, output }: Flags): Promise<void> {
  const cluster = await session.cluster(name);
  const auditLogs = await readAuditLogs(session, cluster, {
    // As with kubectl logs, 0 means no limit.
    sinceMs: since === 0 ? 0 : Math.max(0, Date.now() - since),
    select: (line) => narrowToPrefix(line, prefix),
  });
  const { lines, logs, failures } = auditLogs;
  const rules = cluster.spec.audit?.rules ?? [];
  if (rules.length === 0 && lines.length === 0)
    throw new PluginError(`${name} has no audit rules, so its members record nothing: add a rule to spec.audit.rules`);
  const warnings = [...ruleWarnings(cluster, prefix), ...changeWarnings(cluster, auditLogs), ...failures];
  for (const warning of warnings) session.printNote(`warning: ${warning}`);
  if (logs.length === 0)
    throw new PluginError(
      `cannot read the log of any member: check "kubectl kvorum status ${name}", and your access to pods/log`,
    );
  const ordered = inOrder(lines);
  const { stdout } = session.streams;
  if (output) return void stdout.write(serialize({ lines: ordered, logs, warnings }, output));
  stdout.write(`${ordered.length > 0 ? linesTable(ordered) : "No audit line matches.\n"}\n${coverageTable(logs)}`);
  const login = cluster.status?.auth?.enabled === true ? " --as-root" : "";
  stdout.write(undoHint(ordered, prefix, `kubectl kvorum undo ${name} -n ${session.namespace}${login}`));
}

/** Warns if other rules applied during a part of the period that the logs cover. */
function changeWarnings({ status }: EtcdCluster, { logs, policyLoads }: AuditLogs): readonly string[] {
  const transitionMs = Date.parse(findCondition(status?.conditions, "PolicyApplied")?.lastTransitionTime ?? "");
  const isTransitionCovered = logs.some(({ from }) => Date.parse(from) < transitionMs);
  // The condition also changes for other causes. It is the only source if the members' log level hides the loads.
  const changeMs = policyLoads.length === 0 && isTransitionCovered ? transitionMs : lastPolicyChangeMs(policyLoads);
  if (changeMs === undefined) return [];
  const time = toSeconds(new Date(changeMs).toISOString());
  return [
    `the audit rules may have changed at ${time}, so the logs may lack earlier calls that the current rules select`,
  ];
}

/** Explains why the logs may lack lines that the user expects. */
function ruleWarnings({ metadata: { name }, spec, status }: EtcdCluster, prefix: string): readonly string[] {
  const rules = spec.audit?.rules ?? [];
  if (rules.length === 0) return [`${name} has no audit rules, so these lines are from earlier rules`];
  const writeRules = rules.filter(({ operations }) => operations.includes("Write"));
  const recordsAll = writeRules.some(
    ({ user, prefix: audited = "" }) => user === undefined && prefix.startsWith(audited),
  );
  const recordsSome = writeRules.some(
    ({ prefix: audited = "" }) => audited.startsWith(prefix) || prefix.startsWith(audited),
  );
  const writes = prefix === "" ? "the writes" : "the writes under this prefix";
  const gap = recordsSome ? `the audit rules record only some of ${writes}` : `no audit rule records ${writes}`;
  const applied = findCondition(status?.conditions, "PolicyApplied");
  return [
    ...(recordsAll ? [] : [`${gap}: see spec.audit.rules`]),
    ...(applied?.status === "False"
      ? [`some members lack the current rules (${applied.reason}): see "kubectl kvorum status ${name}"`]
      : []),
  ];
}
