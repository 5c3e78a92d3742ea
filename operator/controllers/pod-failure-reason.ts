import type { podKind } from "../kube/kinds.ts";
import type { ContainerStatus } from "../kube/member-container-status.ts";
import { withoutAuditLines } from "../types/without-audit-lines.ts";

/** The waiting reasons of a container that is starting normally. */
const STARTING_REASONS: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);
/** The length to which a message is truncated, so that it fits into a condition. */
const MAX_MESSAGE_LENGTH = 300;

/** The end of the scheduler's message, which says for each node why evicting other pods would not help either. */
const SCHEDULER_AFTERWORD = /\.? (no new claims to deallocate|preemption: ).*$/s;

type Pod = Pick<NonNullable<(typeof podKind)["objects"]>, "spec" | "status">;

/**
 * Returns why a pod's container is not running, according to the kubelet or the scheduler. Returns undefined if they
 * report no problem. The text must not change while the problem stays the same, so it omits the kubelet's own crash
 * loop message, which includes the changing backoff.
 */
export function podFailureReason({ spec, status }: Pod): string | undefined {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const [failure] = containers.flatMap((container) => containerFailureReason(container, spec) ?? []);
  if (failure !== undefined) return failure;
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  if (scheduled?.status !== "False") return undefined;
  return formatReason(scheduled.reason ?? "Unschedulable", scheduled.message?.replace(SCHEDULER_AFTERWORD, ""));
}

function containerFailureReason({ name, state, lastState }: ContainerStatus, spec: Pod["spec"]): string | undefined {
  const { waiting, terminated } = state ?? {};
  const termination = terminated ?? lastState?.terminated;
  const isCrashing = waiting?.reason === "CrashLoopBackOff" || terminated !== undefined;
  if (isCrashing && termination && termination.exitCode !== 0) {
    const exit = `exit code ${String(termination.exitCode)}`;
    // The kernel kills without warning, so the container's last output says nothing about the cause.
    if (termination.reason === "OOMKilled") return formatReason(`OOMKilled, ${exit}`, memoryAdvice(name, spec));
    const reason = waiting?.reason ?? termination.reason ?? "Error";
    const lastLine = withoutAuditLines(termination.message?.trimEnd() ?? "").at(-1) ?? "";
    return formatReason(`${reason}, ${exit}`, lastLine === "" ? termination.reason : logLineText(lastLine));
  }
  if (waiting?.reason === undefined || STARTING_REASONS.has(waiting.reason)) return undefined;
  return formatReason(waiting.reason, waiting.message);
}

function memoryAdvice(containerName: string, spec: Pod["spec"]): string {
  const containers = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
  const limit = containers.find(({ name }) => name === containerName)?.resources?.limits?.["memory"];
  return limit === undefined
    ? "its node ran out of memory, so set a memory request and a limit"
    : `raise its memory limit of ${limit}`;
}

/**
 * Reduces a JSON log line to its message and its error. The other fields would push those out of a condition, and the
 * timestamp changes with every crash. Any other line is returned unchanged.
 */
function logLineText(line: string): string {
  try {
    const { msg, error } = JSON.parse(line) as { readonly msg?: unknown; readonly error?: unknown };
    if (typeof msg !== "string") return line;
    return typeof error === "string" && error !== msg ? `${msg}: ${error}` : msg;
  } catch {
    return line;
  }
}

function formatReason(reason: string, message = ""): string {
  const truncated = message.length > MAX_MESSAGE_LENGTH ? `${message.slice(0, MAX_MESSAGE_LENGTH)}…` : message;
  return truncated === "" ? reason : `${reason}: ${truncated}`;
}
