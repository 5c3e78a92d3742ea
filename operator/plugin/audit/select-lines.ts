import { overlapsPrefix } from "../../../server/state/policy/audit-filter.ts";
import type { AuditKey, CallLine, OmittedKeys } from "../../../server/state/policy/audit-line.ts";
import { keyOfText } from "../../../server/state/policy/key-text.ts";

/**
 * Narrows a line to the keys with a prefix. Returns undefined if the line does not concern that prefix. The empty
 * prefix keeps every line, also those without keys.
 */
export function narrowToPrefix(line: CallLine, prefixText: string): CallLine | undefined {
  // A revocation with an unknown result may have deleted any key.
  if (prefixText === "" || (line.result === "Unknown" && line.method !== "LeaseGrant" && line.target?.["lease"]))
    return line;
  const prefix = Buffer.from(prefixText).toString("latin1");
  const { keys: allKeys = [], omitted, ...rest } = line;
  const keys = allKeys.filter((key) => hasPrefix(key, prefix));
  const mayHaveOmitted = omitted !== undefined && mayHavePrefix(omitted, prefix);
  return keys.length > 0 || mayHaveOmitted ? { ...rest, keys, ...(mayHaveOmitted && { omitted }) } : undefined;
}

/**
 * Merges the lines of all members by time. The members' clocks differ, so the lines that changed keys then exchange
 * places until they are in the order of their revisions.
 */
export function inOrder(lines: readonly CallLine[]): readonly CallLine[] {
  const byTime = lines.toSorted((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
  const changes = byTime.filter(hasChangedKeys).toSorted((a, b) => (a.revision ?? 0) - (b.revision ?? 0));
  let next = 0;
  return byTime.map((line) => (hasChangedKeys(line) ? (changes[next++] ?? line) : line));
}

function hasChangedKeys({ changed }: CallLine): boolean {
  return changed !== undefined;
}

function hasPrefix({ key, rangeEnd = "", truncated }: AuditKey, prefix: string): boolean {
  const keys = { key: keyOfText(key), rangeEnd: keyOfText(rangeEnd) };
  return overlapsPrefix(keys, prefix) || (truncated === true && prefix.startsWith(keys.key));
}

function mayHavePrefix({ first, last }: OmittedKeys, prefix: string): boolean {
  // The member may have cut `last`, so it stands for every key that starts with it.
  const rangeEnd = last === undefined ? "\0" : `${keyOfText(last)}\xff`;
  return overlapsPrefix({ key: keyOfText(first), rangeEnd }, prefix);
}
