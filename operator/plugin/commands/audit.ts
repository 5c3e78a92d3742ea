import { Option, type Command } from "commander";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { coverageTable, linesTable, undoArguments } from "../audit/audit-text.ts";
import { readAuditLogs } from "../audit/read-audit-logs.ts";
import { inOrder, narrowToPrefix } from "../audit/select-lines.ts";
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
  const { lines, logs, failures } = await readAuditLogs(session, cluster, {
    // As with kubectl logs, 0 means no limit.
    sinceMs: since === 0 ? 0 : Math.max(0, Date.now() - since),
    select: (line) => narrowToPrefix(line, prefix),
  });
  const rules = cluster.spec.audit?.rules ?? [];
  if (rules.length === 0 && lines.length === 0)
    throw new PluginError(`${name} has no audit rules, so its members record nothing: add a rule to spec.audit.rules`);
  const warnings = [...ruleWarnings(cluster, prefix), ...failures];
  for (const warning of warnings) session.printNote(`warning: ${warning}`);
  if (logs.length === 0)
    throw new PluginError(
      `cannot read the log of any member: check "kubectl kvorum status ${name}", and your access to pods/log`,
    );
  const ordered = inOrder(lines);
  const { stdout } = session.streams;
  if (output) return void stdout.write(serialize({ lines: ordered, logs, warnings }, output));
  stdout.write(`${ordered.length > 0 ? linesTable(ordered) : "No audit line matches.\n"}\n${coverageTable(logs)}`);
  const undo = undoArguments(ordered, prefix);
  if (undo !== undefined)
    stdout.write(
      `\nTo see what would undo the last deletion:\n  kubectl kvorum undo ${name} -n ${session.namespace} ${undo}\n`,
    );
}

/** Explains why the logs may lack lines that the user expects. */
function ruleWarnings({ metadata: { name }, spec, status }: EtcdCluster, prefix: string): readonly string[] {
  const rules = spec.audit?.rules ?? [];
  if (rules.length === 0) return [`${name} has no audit rules, so these lines are from earlier rules`];
  const recordsWrites = rules.some(
    ({ operations, prefix: audited = "" }) =>
      operations.includes("Write") && (audited.startsWith(prefix) || prefix.startsWith(audited)),
  );
  const applied = findCondition(status?.conditions, "PolicyApplied");
  return [
    ...(recordsWrites || prefix === ""
      ? []
      : ["no audit rule records the writes under this prefix: see spec.audit.rules"]),
    ...(applied?.status === "False"
      ? [`some members lack the current rules (${applied.reason}): see "kubectl kvorum status ${name}"`]
      : []),
  ];
}
