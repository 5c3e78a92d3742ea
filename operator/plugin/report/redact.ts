import type { KubeObject } from "../../kube/kube-object.ts";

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
  "request",
  "response type",
  "controller",
  "cluster",
  "backup",
  "step",
]);
/** Matches the names of further safe fields, such as those for member IDs, durations, member URLs and versions. */
const SAFE_FIELD_PATTERN = /(^|[- ])(id|took|duration|spent|version|urls|state|leader|term|index|revision|size|bytes)$/;
/** Matches the stack trace and fatal error lines that Node prints when a process crashes. */
const CRASH_LINE = /^( {4}at |FATAL ERROR: )/;

/** Redacts a JSON log. It keeps only the parts that cannot contain a key, a value or a credential. */
export function redactedLog(
  log: string,
  shouldInclude: (entry: Record<string, unknown>) => boolean = () => true,
): string {
  return log
    .split("\n")
    .filter((line) => line !== "")
    .flatMap((line) => {
      const entry = parseLogLine(line);
      if (!entry) return [CRASH_LINE.test(line) ? line : REDACTED];
      if (!shouldInclude(entry)) return [];
      const fields = Object.entries(entry).map(([name, value]) => [
        name,
        isSafeField(name, value) ? redactedValue(value) : REDACTED,
      ]);
      return [JSON.stringify(Object.fromEntries(fields))];
    })
    .map((line) => `${line}\n`)
    .join("");
}

/** Redacts the parts of an object in which users and other tools put free text: annotations and environment values. */
export function redactedObject(object: KubeObject): unknown {
  return JSON.parse(JSON.stringify(object), (name, value: unknown) => {
    if (name === "managedFields") return undefined;
    if (name === "annotations") return redactedAnnotations(value as Record<string, string>);
    if (name === "env" && Array.isArray(value)) return value.map(redactedVariable);
    if (name === "terminated") return redactedTermination(value as { readonly message?: string });
    return typeof value === "string" ? redactedText(value) : value;
  });
}

/** Redacts credentials in URLs, and the log line that a message quotes after a container's exit code. */
export function redactedText(text: string): string {
  return withoutPassword(text).replaceAll(/(exit code \d+): .*/g, `$1: ${REDACTED}`);
}

/** Redacts a container's termination message, because the kubelet copies the end of the log into it after a crash. */
function redactedTermination(state: { readonly message?: string }): object {
  return state.message === undefined ? state : { ...state, message: redactedLog(state.message) };
}

const isSafeAnnotation = (name: string): boolean => /^(kvorum\.io|(pv|volume)\.kubernetes\.io)\//.test(name);

function redactedAnnotations(annotations: Record<string, string>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(annotations).map(([name, text]) => [name, isSafeAnnotation(name) ? text : REDACTED]),
  );
}

function redactedVariable(variable: { readonly value?: string }): object {
  return variable.value === undefined ? variable : { ...variable, value: REDACTED };
}

/** Redacts the credentials that the URL of a proxy or an endpoint may contain. */
function withoutPassword(text: string): string {
  return text.replaceAll(/:\/\/[^\s/@]{1,512}@/g, `://${REDACTED}@`);
}

function redactedValue(value: unknown): unknown {
  return typeof value === "string" ? redactedText(value) : value;
}

function isSafeField(name: string, value: unknown): boolean {
  return (
    typeof value === "number" || typeof value === "boolean" || SAFE_FIELDS.has(name) || SAFE_FIELD_PATTERN.test(name)
  );
}

function parseLogLine(line: string): Record<string, unknown> | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    return JSON.parse(withoutPassword(line)) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
