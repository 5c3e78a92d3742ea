import type { podKind } from "../kube/kinds.ts";

/** What a container is said to wait for while nothing is the matter with it. */
const STARTING_REASONS: ReadonlySet<string> = new Set(["ContainerCreating", "PodInitializing"]);
/** As much of somebody else's words as a condition can bear. */
const MAX_MESSAGE_LENGTH = 300;

type PodStatus = NonNullable<(typeof podKind)["objects"]>["status"];
type ContainerStatus = NonNullable<NonNullable<PodStatus>["containerStatuses"]>[number];

/**
 * Why a member's container does not run, as its kubelet or the scheduler says; undefined while nothing is said to be the
 * matter. Says the same for as long as the matter is the same: the kubelet's own text of a crash loop counts seconds.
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
    const lastLine = termination.message?.trimEnd().split("\n").at(-1) ?? "";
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
