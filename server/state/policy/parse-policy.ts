import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { isMapping } from "../../lib/base/is-mapping.ts";
import { quantityValue } from "../../lib/base/quantity.ts";
import { keyText } from "./key-text.ts";
import { PolicyError, type PolicyPath } from "./policy-error.ts";
import {
  AUDIT_OPERATIONS,
  LIMIT_NAMES,
  MAX_AUDIT_RULES,
  MAX_LIMIT_ENTRIES,
  MAX_NAME_BYTES,
  QUOTA_NAMES,
  USER_LIMIT_NAMES,
  type AuditOperation,
  type AuditRule,
  type LimitEntry,
  type LimitName,
  type Limits,
  type Policy,
} from "./policy.ts";

const SCOPES = ["prefix", "eachUnder", "user"] as const;
/** The longest part of a wrong value that an error quotes. */
const MAX_QUOTED_LENGTH = 60;

/** Validates the decoded contents of a policy file. Throws a `PolicyError` for the first mistake. */
export function parsePolicy(value: unknown): Policy {
  const { limits, audit } = parseMapping(value ?? {}, [], ["limits", "audit"]);
  const { rules } = parseMapping(audit ?? {}, ["audit"], ["rules"]);
  const entries = parseList(limits, ["limits"], MAX_LIMIT_ENTRIES, parseEntry);
  rejectDuplicates(entries);
  return { limits: entries, auditRules: parseList(rules, ["audit", "rules"], MAX_AUDIT_RULES, parseRule) };
}

function parseEntry(value: unknown, path: PolicyPath): LimitEntry {
  const fields = parseMapping(value, path, [...SCOPES, ...LIMIT_NAMES]);
  const [kind, otherKind] = SCOPES.filter((scope) => scope in fields);
  if (!kind || otherKind) throw new PolicyError(path, "must have exactly one of prefix, eachUnder and user");
  const limits = parseLimits(fields, path);
  if (kind === "user") {
    const quota = QUOTA_NAMES.find((name) => name in limits);
    if (quota) throw new PolicyError([...path, quota], "cannot apply to a user: set it on the user's prefix");
    return { kind, user: parseUser(fields.user, [...path, kind]), limits };
  }
  const userLimit = USER_LIMIT_NAMES.find((name) => name in limits);
  if (userLimit) throw new PolicyError([...path, userLimit], "cannot apply to a prefix: set it on the prefix's user");
  const prefix = parsePrefix(fields[kind], [...path, kind]);
  if (kind === "eachUnder" && !prefix.endsWith("/")) throw new PolicyError([...path, kind], 'must end with "/"');
  return { kind, prefix, limits };
}

function parseLimits(fields: Readonly<Partial<Record<LimitName, unknown>>>, path: PolicyPath): Limits {
  const names = LIMIT_NAMES.filter((name) => name in fields);
  return Object.fromEntries(names.map((name) => [name, parseLimit(fields[name], name, [...path, name])]));
}

function parseLimit(value: unknown, name: LimitName, path: PolicyPath): number {
  if (typeof value === "string" && /^[\d.]+m$/.test(value))
    throw new PolicyError(path, `is ${quote(value)}, where "m" means a thousandth: use "M" or "Mi"`);
  const amount = typeof value === "string" || typeof value === "number" ? quantityValue(value) : undefined;
  if (amount === undefined || amount > Number.MAX_SAFE_INTEGER)
    throw new PolicyError(path, `must be a quantity from 0 to 8Pi, such as 1000 or 500Mi, not ${quote(value)}`);
  if (amount < 1 && name.endsWith("PerSecond"))
    throw new PolicyError(path, "must be at least 1: remove it to allow any rate");
  return Math.round(amount);
}

function parseRule(value: unknown, path: PolicyPath): AuditRule {
  const fields = parseMapping(value, path, ["prefix", "user", "operations"]);
  const operationsPath = [...path, "operations"];
  const operations = parseList(fields.operations, operationsPath, AUDIT_OPERATIONS.length, parseOperation);
  if (operations.length === 0)
    throw new PolicyError(operationsPath, `must list at least one of ${AUDIT_OPERATIONS.join(", ")}`);
  return {
    prefix: "prefix" in fields ? parsePrefix(fields.prefix, [...path, "prefix"]) : undefined,
    user: "user" in fields ? parseUser(fields.user, [...path, "user"]) : undefined,
    operations,
  };
}

function parseOperation(value: unknown, path: PolicyPath): AuditOperation {
  const operation = AUDIT_OPERATIONS.find((known) => known === value);
  if (!operation) throw new PolicyError(path, `must be one of ${AUDIT_OPERATIONS.join(", ")}, not ${quote(value)}`);
  return operation;
}

function parsePrefix(value: unknown, path: PolicyPath): ByteString {
  const prefix = byteString(new TextEncoder().encode(parseName(value, path)));
  if (prefix.endsWith("*"))
    throw new PolicyError(path, 'ends with "*", but a prefix is not a pattern: remove the "*", or use eachUnder');
  return prefix;
}

function parseUser(value: unknown, path: PolicyPath): string {
  if (value === "") throw new PolicyError(path, "must not be empty");
  return parseName(value, path);
}

function parseName(value: unknown, path: PolicyPath): string {
  if (typeof value !== "string") throw new PolicyError(path, `must be a string, not ${quote(value)}: put it in quotes`);
  if (new TextEncoder().encode(value).length > MAX_NAME_BYTES)
    throw new PolicyError(path, `must not be longer than ${String(MAX_NAME_BYTES)} bytes`);
  return value;
}

function parseMapping<Field extends string>(
  value: unknown,
  path: PolicyPath,
  fields: readonly Field[],
): Readonly<Partial<Record<Field, unknown>>> {
  const known = fields.join(", ");
  if (!isMapping(value)) throw new PolicyError(path, `must be a mapping with these fields: ${known}`);
  const unknown = Object.keys(value).find((key) => !fields.some((field) => field === key));
  if (unknown !== undefined)
    throw new PolicyError([...path, unknown.slice(0, MAX_QUOTED_LENGTH)], `is unknown; the fields are ${known}`);
  return value as Partial<Record<Field, unknown>>;
}

function parseList<Item>(
  value: unknown,
  path: PolicyPath,
  maxLength: number,
  parseItem: (item: unknown, path: PolicyPath) => Item,
): readonly Item[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new PolicyError(path, `must be a list, not ${quote(value)}`);
  if (value.length > maxLength)
    throw new PolicyError(path, `has ${String(value.length)} entries, but the maximum is ${String(maxLength)}`);
  return value.map((item, index) => parseItem(item, [...path, index]));
}

function rejectDuplicates(entries: readonly LimitEntry[]): void {
  const indexes = new Map<string, number>();
  for (const [index, entry] of entries.entries()) {
    const scope = `${entry.kind} "${entry.kind === "user" ? entry.user : keyText(entry.prefix)}"`;
    const first = indexes.get(scope);
    if (first !== undefined)
      throw new PolicyError(["limits", index], `repeats the ${scope} of limits[${String(first)}]: merge the two`);
    indexes.set(scope, index);
  }
}

function quote(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, MAX_QUOTED_LENGTH));
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (value === null || value === undefined) return "an empty value";
  return Array.isArray(value) ? "a list" : "a mapping";
}
