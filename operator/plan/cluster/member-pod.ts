import { impairmentMessage, type FaultReport } from "../../types/cluster/fault-report.ts";
import { lagText, memberProgressText } from "../../types/cluster/member-progress.ts";
import type { HexId } from "../../types/hex-id.ts";
import { claimName, podName } from "../../types/names.ts";
import { since } from "./make-decision.ts";
import { nodeProblem } from "./node-problem.ts";
import { memberProgress } from "./member-progress.ts";
import type { Claim, Member, Observation, Pod } from "./observation.ts";
import { sourceMemberProblem } from "./takeover/source-members.ts";
import { foreignVolumeMessage, mountFailureMessage } from "./volume-problem.ts";

/** Finds the pod with this ordinal. */
export function podAt({ pods }: Observation, ordinal: number | undefined): Pod | undefined {
  return pods.find((pod) => pod.ordinal === ordinal);
}

/** Returns the ordinals for which the StatefulSet should have a pod but has none. */
export function ordinalsWithoutPod(cluster: {
  readonly statefulSet?: { readonly replicas?: number } | undefined;
  readonly pods: readonly Pick<Pod, "ordinal">[];
}): readonly number[] {
  const ordinals = Array.from({ length: cluster.statefulSet?.replicas ?? 0 }, (_, ordinal) => ordinal);
  return ordinals.filter((ordinal) => !cluster.pods.some((pod) => pod.ordinal === ordinal));
}

/** Finds the claim with this ordinal. */
export function claimAt({ claims }: Observation, ordinal: number | undefined): Claim | undefined {
  return claims.find((claim) => claim.ordinal === ordinal);
}

/** Returns the name to use for a member in messages. */
export function memberName(observation: Observation, member: Member): string {
  return member.ordinal === undefined ? `member ${member.id}` : podName(observation.cluster.name, member.ordinal);
}

/**
 * Checks whether the operator has probed a member that is not a pod of this cluster. That happens only in a takeover,
 * in which this cluster's members join a running etcd (the source) to replace its members.
 */
export function isProbedExternal(member: Member): boolean {
  return member.source !== undefined;
}

/** Describes why a member is unhealthy, whether or not it is a pod of this cluster. */
export function unhealthyMemberMessage(observation: Observation, member: Member): string | undefined {
  return member.ordinal === undefined ? sourceMemberProblem(member) : unhealthyPodMessage(observation, member.ordinal);
}

/**
 * Checks whether the member's pod is running this member and is not terminating, and whether the member reports that it
 * is healthy. For a member of a takeover's source, only its own report counts.
 */
export function isHealthy(observation: Observation, member: Member): boolean {
  if (member.source) return member.source.kind === "Running" && member.source.healthy;
  const pod = podAt(observation, member.ordinal);
  const process = pod?.process;
  return process?.kind === "Running" && process.memberId === member.id && process.healthy && !pod?.terminating;
}

/**
 * Checks whether the operator gets no response from a member that its kubelet reports as ready. Such a member probably
 * serves, and the fault lies between it and the operator.
 */
export function isOutOfReach(pod: Pod | undefined): boolean {
  if (pod?.ready !== true || pod.problem !== undefined) return false;
  const { process, node } = pod;
  if (node?.state === "Unreachable" || node?.state === "Gone") return false;
  // A member whose peer port responds and whose client port does not is observed as Starting.
  if (process.kind === "Starting") return !process.refusesToStart && process.impairment === undefined;
  return process.kind === "Unreachable";
}

/**
 * Checks whether the pod is waiting on a volume without member data. Only this state proves that a disk is lost. A pod
 * that does not respond may still have its data. So may the seed of a replacement that has rolled back, because a
 * volume with new data beside the old is reported as empty too.
 */
export function hasFreshVolume({ process, isForFormerData }: Pick<Pod, "process" | "isForFormerData">): boolean {
  return !isForFormerData && process.kind === "Waiting" && ["Empty", "Granted", "Lost"].includes(process.volume);
}

/** Returns the ID of the member whose data is on the pod's volume, as reported by the pod's process. */
export function volumeMemberId({ process }: Pick<Pod, "process">): HexId | undefined {
  if (process.kind === "Unreachable") return undefined;
  if (process.kind === "Waiting" && process.volume !== "Owned") return undefined;
  return process.memberId;
}

/** Returns the cluster ID that the pod's member reports, unless an in-place restore has replaced that member's data. */
export function clusterIdOf(pod: Pod | undefined): HexId | undefined {
  return pod && !pod.isForFormerData && "clusterId" in pod.process ? pod.process.clusterId : undefined;
}

/** Returns the faults that the pod's process reports now. The report is empty if the pod has no member or is silent. */
export function faultsOf(pod: Pod | undefined): FaultReport {
  const process = pod?.process;
  return process === undefined || process.kind === "Unreachable" || process.kind === "Waiting" ? {} : process;
}

/**
 * Returns the leader, if one is known. If two members claim to be the leader, the one with the later term is returned.
 */
export function currentLeader({ members = [], pods }: Observation): Member | undefined {
  const podLeaders = pods.flatMap(({ process }) => (process.kind === "Running" && process.isLeader ? [process] : []));
  const sourceLeaders = members.flatMap(({ id, source }) =>
    source?.kind === "Running" && source.isLeader ? [{ memberId: id, raftTerm: source.raftTerm }] : [],
  );
  const [latest] = [...podLeaders, ...sourceLeaders].toSorted((a, b) => b.raftTerm - a.raftTerm);
  return members.find((member) => member.id === latest?.memberId);
}

/** Describes what is wrong with an unhealthy pod, for use in messages. */
export function unhealthyPodMessage(observation: Observation, ordinal: number): string {
  const name = podName(observation.cluster.name, ordinal);
  const onNode = nodeProblem(observation, ordinal);
  if (onNode) return onNode.message;
  const pod = podAt(observation, ordinal);
  if (!pod) return `${name} has no pod${parenthesize(observation.statefulSet?.problem)}`;
  const { process, sinceMs, problem } = pod;
  if (pod.terminating) return `${name} is being deleted`;
  const { impairment } = faultsOf(pod);
  if (impairment) return impairmentMessage(name, impairment);
  if (isOutOfReach(pod)) {
    const cause = parenthesize("message" in process ? process.message : undefined);
    return `the operator cannot reach ${name}${cause}, although its pod is ready`;
  }
  const unmounted = mountFailureMessage(observation, pod);
  if (unmounted !== undefined) return unmounted;
  const claim = claimAt(observation, ordinal);
  const isClaimIrrelevant = process.kind !== "Unreachable" || (pod.isUnscheduled && claim?.unbound?.isWaitingForPod);
  const unbound = isClaimIrrelevant ? undefined : unboundClaimMessage(observation, ordinal);
  // Without its events, a claim may also be pending because of its pod, so the message includes the pod's problem.
  const advice = pod.isUnscheduled ? schedulingAdvice(claim) : "";
  if (unbound !== undefined) return `${name} cannot start${parenthesize(problem)}, and ${unbound}${advice}`;
  if (pod.isUnscheduled) return `${name} cannot be scheduled ${since(sinceMs)}${parenthesize(problem)}${advice}`;
  const progress = memberProgress(observation, pod);
  // Under writes, nearly every unhealthy member is behind, so its lag does not replace the cause.
  if (progress?.remainingEntries !== undefined)
    return `${processMessage(observation, pod, name)}; it is ${lagText(progress.remainingEntries)}`;
  // A running member serves while it defragments, so that explains no failure.
  if (progress && (process.kind === "Starting" || progress.step !== "Defragmenting"))
    return memberProgressText(name, progress);
  return processMessage(observation, pod, name);
}

function processMessage(observation: Observation, pod: Pod, name: string): string {
  const { process, sinceMs, problem } = pod;
  // While the kubelet still reports the pod as ready, `sinceMs` is not the time at which the problem began.
  const when = pod.ready ? "" : ` ${since(sinceMs)}`;
  switch (process.kind) {
    case "Unreachable":
      // If the container is not running, the kubelet's explanation is the more useful one.
      return `${name} does not respond${pod.ready ? "" : `, not ready${when}`}${parenthesize(problem ?? process.message)}`;
    case "Waiting":
      if (process.volume === "Foreign") return foreignVolumeMessage(observation, pod, process);
      return `${name} ${VOLUME_MESSAGES[process.volume]}${parenthesize(process.message)}`;
    case "Starting":
      return `${name} is not ready${when}: ${process.message ?? "it is starting"}`;
    case "LoginRequired":
      return `${name} requires a login, because authentication is enabled`;
    case "Running":
      return process.healthy
        ? `${name} is not ready${when}`
        : `${name} is unhealthy${when}${parenthesize(process.errors[0])}`;
  }
}

/** Describes the claim of an ordinal if the claim is not bound to a volume. */
export function unboundClaimMessage(observation: Observation, ordinal: number): string | undefined {
  const unbound = claimAt(observation, ordinal)?.unbound;
  if (!unbound) return undefined;
  const { phase, className, report } = unbound;
  const classText = className === undefined ? "without a StorageClass" : `of StorageClass ${className}`;
  return `PVC ${claimName(observation.cluster.name, ordinal)} ${classText} is ${phase}${parenthesize(report)}`;
}

/** Explains how a pod that fits on no node can get one. */
function schedulingAdvice(claim: Claim | undefined): string {
  if (claim?.unbound?.hasProvisioningFailed) return ": check that StorageClass and its provisioner";
  if (claim?.node) return `: its volume is tied to the node ${claim.node.name}, so make that node fit the pod`;
  const where = claim?.zone === undefined ? "" : ` in the zone ${claim.zone}, to which its volume is tied`;
  return `: add a node that fits${where}, or relax spec.resources or spec.scheduling`;
}

function parenthesize(text: string | undefined): string {
  return text === undefined ? "" : ` (${text})`;
}

const VOLUME_MESSAGES = {
  Empty: "is waiting with an empty volume",
  Granted: "is waiting for a permit to start",
  Owned: "is about to start",
  Lost: "is waiting with a volume that has lost its data",
} as const;
