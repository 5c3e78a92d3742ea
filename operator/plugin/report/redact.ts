import type { KubeObject } from "../../kube/kube-object.ts";
import { ANNOTATIONS } from "../../types/names.ts";
import { withoutAuditLines } from "../../types/without-audit-lines.ts";
import { CALL_WAITS } from "../../../server/lib/base/call-usage.ts";

const REDACTED = "(redacted)";

/** The log fields whose text comes from the server or the operator itself. Any other field may contain client data. */
const SAFE_FIELDS: ReadonlySet<string> = new Set([
  "level",
  "ts",
  "caller",
  "msg",
  "error",
  "stack",
  "reason",
  "remedy",
  "code",
  "response type",
  "waits",
  ...CALL_WAITS,
  "controller",
  "cluster",
  "backup",
  "step",
]);
/** Matches the names of further safe fields, such as those for member IDs, durations, member URLs and versions. */
const SAFE_FIELD_PATTERN = /(^|[- ])(id|took|duration|spent|version|urls|state|leader|term|index|revision|size|bytes)$/;
/**
 * Matches the stack trace and fatal error lines that Node prints when a process crashes. A line with a quote does not
 * match, because it could be a piece of an audit line that was split inside a key.
 */
const CRASH_LINE = /^( {4}at |FATAL ERROR: )[^"]*$/;
/** Matches the start of a message about a mistake in the policy. The rest may quote a prefix or a user. */
const POLICY_MISTAKE = /(limits\[\d+\]|audit\.rules\[\d+\]|cannot use --policy-file)[^\n]*/g;
/**
 * Matches a key, a prefix or a user that a message quotes, also if the message is cut off or is itself quoted in JSON.
 * A member escapes the quotes in a damaged key. It does not in a tenant's name, so the rest of that line goes too.
 */
const QUOTED_NAME = /\b(key) \\*"[^"\n]*"?|\b(prefix|user) \\*"[^\n]*/g;
/** The log fields that may hold the message of any error, including one of Node's that quotes its input. */
const ERROR_FIELDS: ReadonlySet<string> = new Set(["error", "stack"]);
/** The reasons of the conditions and events whose message reports such a mistake. */
const POLICY_REASONS: ReadonlySet<unknown> = new Set(["PolicyInvalid", "PolicyRejected"]);
/** The fields of a limit or an audit rule that name a tenant. */
const TENANT_FIELDS = ["prefix", "eachUnder", "user"];

/** Redacts a JSON log. It keeps only the parts that cannot contain a key, a value or a credential. */
export function redactedLog(
  log: string,
  shouldInclude: (entry: Record<string, unknown>) => boolean = () => true,
  maxLines = Infinity,
): string {
  return withoutAuditLines(log)
    .slice(-maxLines)
    .flatMap((line) => {
      const entry = parseLogLine(line);
      if (!entry) return [CRASH_LINE.test(line) ? redactedText(line) : REDACTED];
      if (!shouldInclude(entry)) return [];
      if (String(entry["msg"]).includes("policy file") && "error" in entry) entry["error"] = REDACTED;
      return [JSON.stringify(redactedFields(entry))];
    })
    .map((line) => `${line}\n`)
    .join("");
}

/** Removes the series of the tenants, and the reason why a policy file was rejected. */
export function redactedMetrics(metrics: string): string {
  return metrics
    .split("\n")
    .filter((line) => !line.startsWith("kvorum_tenant_"))
    .map((line) =>
      line.startsWith("kvorum_policy_error{") ? `kvorum_policy_error${line.slice(line.lastIndexOf(" "))}` : line,
    )
    .join("\n");
}

/**
 * Redacts the parts of an object that may hold a client's data, or the free text of users and other tools: damaged keys,
 * annotations, environment values, and the prefixes and users of a policy.
 */
export function redactedObject(object: KubeObject): unknown {
  return JSON.parse(JSON.stringify(object), (name, value: unknown) => {
    if (name === "managedFields") return undefined;
    if (name === "annotations") return redactedAnnotations(value as Record<string, string>);
    if (name === "env" && Array.isArray(value)) return value.map(redactedVariable);
    if (name === "terminated") return redactedTermination(value as { readonly message?: string });
    if ((name === "limits" || name === "rules") && Array.isArray(value)) return value.map(redactedPolicyEntry);
    if (name === "findings" && Array.isArray(value)) return value.map(redactedFinding);
    if (isAboutPolicyMistake(value)) return { ...value, message: REDACTED };
    return typeof value === "string" ? redactedText(value) : value;
  });
}

/** Redacts quoted keys, credentials in URLs, mistakes in a policy, and the log line that follows a program's exit. */
export function redactedText(text: string): string {
  return withoutCredentials(text)
    .replaceAll(QUOTED_NAME, `$1$2 ${REDACTED}`)
    .replaceAll(/(exit code \d+|ended with SIG[A-Z]+): [^\n]*/g, `$1: ${REDACTED}`)
    .replaceAll(POLICY_MISTAKE, `$1 ${REDACTED}`);
}

function redactedPolicyEntry(entry: object): object {
  return {
    ...entry,
    ...Object.fromEntries(TENANT_FIELDS.filter((field) => field in entry).map((field) => [field, REDACTED])),
  };
}

function redactedFinding(finding: object): object {
  return "key" in finding ? { ...finding, key: REDACTED } : finding;
}

function isAboutPolicyMistake(value: unknown): value is object {
  return typeof value === "object" && value !== null && "reason" in value && POLICY_REASONS.has(value.reason);
}

/** Redacts a container's termination message, because the kubelet copies the end of the log into it after a crash. */
function redactedTermination(state: { readonly message?: string }): object {
  return state.message === undefined ? state : { ...state, message: redactedLog(state.message) };
}

/** The settings of a partner include its environment values. */
const isSafeAnnotation = (name: string): boolean =>
  name !== ANNOTATIONS.partnerSettings && /^(kvorum\.io|(pv|volume)\.kubernetes\.io)\//.test(name);

function redactedAnnotations(annotations: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(annotations).map(([name, text]) => [name, isSafeAnnotation(name) ? text : REDACTED]),
  );
}

function redactedVariable(variable: { readonly value?: string }): object {
  return variable.value === undefined ? variable : { ...variable, value: REDACTED };
}

/** Redacts the credentials that the URL of a proxy or an endpoint may contain, in its login or its query. */
function withoutCredentials(text: string): string {
  return text
    .replaceAll(/:\/\/[^\s/"]{1,512}@/g, `://${REDACTED}@`)
    .replaceAll(/(:\/\/[^\s"?]{1,2048}\?)[^\s"]+/g, `$1${REDACTED}`);
}

/** Redacts a field of a log line. Each field of a nested object is judged by its own name. */
function redactedField(name: string, value: unknown): unknown {
  if (typeof value === "number" || typeof value === "boolean") return value;
  if (!SAFE_FIELDS.has(name) && !SAFE_FIELD_PATTERN.test(name)) return REDACTED;
  if (typeof value === "string")
    return redactedText(ERROR_FIELDS.has(name) ? value.replace(/"[^]*"/, `"${REDACTED}"`) : value);
  if (Array.isArray(value)) return value.map((item) => redactedField(name, item));
  return typeof value === "object" && value !== null ? redactedFields(value) : value;
}

function redactedFields(entry: object): object {
  return Object.fromEntries(Object.entries(entry).map(([name, value]) => [name, redactedField(name, value)]));
}

function parseLogLine(line: string): Record<string, unknown> | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
