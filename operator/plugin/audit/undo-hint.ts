import { shellQuote } from "../../../server/cli/io/shell-quote.ts";
import type { AuditKey, CallLine } from "../../../server/state/policy/audit-line.ts";
import { keyOfText } from "../../../server/state/policy/key-text.ts";
import { hiddenKeyCount, moreKeys } from "./audit-text.ts";

/** The methods that delete only the key of a lock or of a candidate. */
const QUEUE_METHODS: ReadonlySet<string> = new Set(["Lock", "Unlock", "Campaign", "Resign"]);

/**
 * Suggests how to undo the last deletion, or returns an empty string if there is none. `command` is the `undo` command
 * without its prefix and revision.
 */
export function undoHint(lines: readonly CallLine[], askedPrefix: string, command: string): string {
  const deletion = lines.findLast(isUndoable);
  if (deletion?.revision === undefined) return "";
  const { keys = [], omitted } = deletion;
  const deleted = [
    ...keys.filter(isDeletion).map(({ key }) => key),
    ...(omitted ? [omitted.first, omitted.last ?? ""] : []),
  ].map((key) => Buffer.from(keyOfText(key), "latin1").toString());
  const common = commonPrintablePrefix(deleted);
  const prefix = common.startsWith(askedPrefix) ? common : askedPrefix;
  const isWide = prefix === "" || (prefix !== askedPrefix && deleted.some((key) => key.includes("/", prefix.length)));
  const hidden = hiddenKeyCount(deletion);
  return [
    "\nTo see what would undo the last deletion:\n",
    `  ${command} --prefix ${shellQuote(prefix)} --to ${String(deletion.revision - 1)}\n`,
    isWide ? "This prefix is wide, and also brings back the keys that later calls deleted under it.\n" : "",
    hidden > 0
      ? `The call changed ${moreKeys(hidden)}, not shown. To undo all of it, you may need a wider prefix.\n`
      : "",
  ].join("");
}

/** Skips the end of a lease or a lock, because `undo` does not bring back keys that had a lease. */
function isUndoable({ method, changed, target, keys = [], omitted }: CallLine): boolean {
  if (changed === undefined || target?.["lease"] || QUEUE_METHODS.has(method)) return false;
  return keys.some(isDeletion) || (omitted?.deletions ?? 0) > 0;
}

function isDeletion({ action }: AuditKey): boolean {
  return action === "delete";
}

/** Returns the start that all keys share, up to the first invalid byte or character that a terminal might interpret. */
function commonPrintablePrefix([first = "", ...others]: readonly string[]): string {
  let prefix = first;
  for (const other of others) while (!other.startsWith(prefix)) prefix = prefix.slice(0, -1);
  // The category C includes half of a surrogate pair, which the loop may leave.
  return /^[^\p{C}\uFFFD]*/u.exec(prefix)?.[0] ?? "";
}
