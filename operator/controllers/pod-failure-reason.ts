import type { podKind } from "../kube/kinds.ts";
import { withoutAuditLines } from "../types/without-audit-lines.ts";

/** The waiting reasons of a container that is starting normally. */
const STARTING_REASONS: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);
/** The length to which a message is truncated, so that it fits into a condition. */
const MAX_MESSAGE_LENGTH = 300;

type PodStatus = NonNullable<(typeof podKind)["objects"]>["status"];
type ContainerStatus = NonNullable<NonNullable<PodStatus>["containerStatuses"]>[number];

/**
 * Returns why a pod's container is not running, according to the kubelet or the scheduler. Returns undefined if they
 * report no problem. The text must not change while the problem stays the same, so it omits the kubelet's own crash
 * loop message, which includes the changing backoff.
 */
export function podFailureReason({ status }: { readonly status?: PodStatus }): string | undefined {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const [failure] = containers.flatMap((container) => containerFailureReason(container) ?? []);
  if (failure !== undefined) return failure;
  const scheduled = status?.conditions?.find(({ type }) => type === "PodScheduled");
  if (scheduled?.status !== "False") return undefined;
  return formatReason(scheduled.reason ?? "Unschedulable", scheduled.message);
}

function containerFailureReason({ state, lastState }: ContainerStatus): string | undefined {
  const { waiting, terminated } = state ?? {};
  const termination = terminated ?? lastState?.terminated;
  const isCrashing = waiting?.reason === "CrashLoopBackOff" || terminated !== undefined;
  if (isCrashing && termination && termination.exitCode !== 0) {
    const reason = waiting?.reason ?? termination.reason ?? "Error";
    const lastLine = withoutAuditLines(termination.message?.trimEnd() ?? "").at(-1) ?? "";
    return formatReason(
      `${reason}, exit code ${String(termination.exitCode)}`,
      lastLine === "" ? termination.reason : lastLine,
    );
  }
  if (waiting?.reason === undefined || STARTING_REASONS.has(waiting.reason)) return undefined;
  return formatReason(waiting.reason, waiting.message);
}

function formatReason(reason: string, message = ""): string {
  const truncated = message.length > MAX_MESSAGE_LENGTH ? `${message.slice(0, MAX_MESSAGE_LENGTH)}…` : message;
  return truncated === "" ? reason : `${reason}: ${truncated}`;
}
