import { AUDIT_LINE_START } from "../../server/state/policy/audit-line.ts";

/** The two ways in which an audit line with keys can end. */
const ENDS_WITH_KEYS = /(?:\}\]|"\})\}$/;

/**
 * Splits the end of a member's log into lines, and removes the audit lines, because they hold key names. The text may
 * start in the middle of a line, as a container's termination message does.
 */
export function withoutAuditLines(log: string): readonly string[] {
  const [first = "", ...rest] = log.split("\n");
  const isCut = !first.startsWith('{"level":') && first.endsWith("}");
  const isCutAuditLine = isCut && (ENDS_WITH_KEYS.test(first) || log.includes(AUDIT_LINE_START));
  return (isCutAuditLine ? rest : [first, ...rest]).filter((line) => line !== "" && !line.includes(AUDIT_LINE_START));
}
