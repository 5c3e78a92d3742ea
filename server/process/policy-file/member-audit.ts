import { AuditJson } from "../../api/services/audit/audit-json.ts";
import { auditLeaseExpiry } from "../../api/services/audit/audit-lease-expiry.ts";
import { AuditLog } from "../../api/services/audit/audit-log.ts";
import { registerRows } from "../../api/services/telemetry/metric-rows.ts";
import { must } from "../../lib/base/assert.ts";
import { ExplainedError } from "../../lib/base/explained-error.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import type { Config } from "../config/config.ts";
import { fileLineOutput, standardLineOutput } from "../../observability/logs/line-outputs.ts";
import { memberClock } from "../../lib/system/node-clock.ts";
import type { Node } from "../../member/assembly/node.ts";
import { AuditWriter } from "../../observability/logs/audit-writer.ts";
import type { ActivePolicy } from "../../state/policy/active-policy.ts";
import type { LineOutput } from "../../lib/ports/line-output.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";

/** The audit log of a member that has a policy file. */
export class MemberAudit {
  readonly #json: AuditJson;
  readonly #writer: AuditWriter;
  #log: AuditLog | undefined;

  private constructor(name: string, output: LineOutput, logger: Logger) {
    this.#json = new AuditJson(name);
    const droppedLine = (count: number): string => this.#json.droppedLine(memberClock.unixMs(), count);
    this.#writer = new AuditWriter({ output, clock: memberClock, logger, droppedLine });
  }

  /** Rejects if the file that --audit-log-file names cannot be opened. */
  static async open(config: Pick<Config, "name" | "auditLogFile">, logger: Logger): Promise<MemberAudit> {
    const { name, auditLogFile: path } = config;
    if (path === undefined) return new MemberAudit(name, standardLineOutput(), logger);
    const output = await fileLineOutput(path).catch((error: unknown) => {
      throw new ExplainedError(
        `cannot open --audit-log-file: ${messageOf(error)}; name a file in a writable directory`,
      );
    });
    return new MemberAudit(name, output, logger);
  }

  /** Starts to record the node's expired leases. */
  start(node: Node, policy: ActivePolicy): void {
    this.#log = new AuditLog({ node, policy, json: this.#json, write: (line) => this.#writer.write(line) });
    auditLeaseExpiry(node.leaseExpiry, this.#log);
  }

  get log(): AuditLog {
    return must(this.#log, "the audit log starts before the member serves clients");
  }

  registerMetrics(metrics: Metrics): void {
    const writer = this.#writer;
    registerRows(metrics, {
      counters: [
        ["kvorum_audit_lines_total", "The total number of audit lines, including dropped ones.", () => writer.lines],
        [
          "kvorum_audit_dropped_lines_total",
          "The total number of audit lines that were dropped, because their output was too slow or failed.",
          () => writer.droppedLines,
        ],
      ],
    });
  }

  /** Writes the queued lines. Call it after the node has stopped, because a stop ends the pending writes. */
  flush(): Promise<void> {
    return this.#writer.flush();
  }
}
