import { timestamp } from "../../types/condition.ts";
import { podName } from "../../types/names.ts";
import type { Observation, Pod } from "./observation.ts";
import type { ObservedNode } from "./observed-node.ts";
import { deleteDiskCommand, keepDiskAdvice } from "./volume-problem.ts";

/** How long a pod's deletion may take before its node is suspected. It is three times the members' grace period. */
const DELETION_LIMIT_MS = 90_000;

/** The reason why a node keeps a member down. */
export interface NodeProblem {
  /** Undefined for a cordoned node, and for a node whose state the operator cannot read. */
  readonly reason?: "NodeUnreachable" | "NodeGone";
  /** Names the pod and the node, and gives the command that ends the wait. */
  readonly message: string;
}

/** Describes the node that keeps the pod of an ordinal from running or from stopping, if there is one. */
export function nodeProblem(observation: Observation, ordinal: number): NodeProblem | undefined {
  const pod = observation.pods.find((candidate) => candidate.ordinal === ordinal);
  if (pod?.node) return boundPodProblem(observation, pod, pod.node);
  const claim = observation.claims.find((candidate) => candidate.ordinal === ordinal);
  return claim?.node && !claim.terminating ? volumeProblem(observation, ordinal, claim.node) : undefined;
}

/**
 * Returns since when the Node that a volume is tied to has been missing, or undefined if it is not known to be missing.
 * The status keeps this time. Any other observation resets it, including a failed read.
 */
export function nodeGoneSinceMs(
  { claims, cluster, recorded, nowMs }: Observation,
  ordinal: number,
): number | undefined {
  const node = claims.find((claim) => claim.ordinal === ordinal)?.node;
  if (node?.state !== "Gone") return undefined;
  const { goneNode } = recorded.members?.find(({ name }) => name === podName(cluster.name, ordinal)) ?? {};
  return goneNode?.name === node.name ? Date.parse(goneNode.since) : nowMs;
}

function boundPodProblem({ nowMs }: Observation, pod: Pod, node: ObservedNode): NodeProblem | undefined {
  const location = `${pod.name} ${pod.terminating ? "cannot be deleted from" : "is on"} the node ${node.name}`;
  const fence = fenceAdvice(node.name);
  if (node.state === "Unreachable") {
    const advice = pod.process.kind === "Unreachable" ? fence : "the pod still responds, so repair the node's kubelet";
    return { reason: "NodeUnreachable", message: `${location}, which is unreachable: ${advice}` };
  }
  if (node.state === "Gone") {
    const message = `${pod.name} is on the node ${node.name}, which no longer exists: waiting for Kubernetes to delete the pod`;
    return { reason: "NodeGone", message };
  }
  const isStuck = pod.terminating && pod.process.kind === "Unreachable" && nowMs - pod.sinceMs >= DELETION_LIMIT_MS;
  return isStuck && node.state !== "Ready" ? { message: `${location}: ${fence}` } : undefined;
}

function volumeProblem(observation: Observation, ordinal: number, node: ObservedNode): NodeProblem | undefined {
  const tie = `${podName(observation.cluster.name, ordinal)} cannot start, because its volume is tied to the node ${node.name}`;
  if (node.state === "Gone")
    return { reason: "NodeGone", message: `${tie}, which no longer exists${replacementAdvice(observation, ordinal)}` };
  if (node.state === "Unreachable") {
    const advice = `start the node and remove any out-of-service taint, or run "kubectl delete node ${node.name}" if it is lost for good`;
    return { reason: "NodeUnreachable", message: `${tie}, which is unreachable: ${advice}` };
  }
  if (node.isCordoned) return { message: `${tie}, which is cordoned: run "kubectl uncordon ${node.name}"` };
  return node.state === "NotReady"
    ? { message: `${tie}, which is not ready: see "kubectl describe node ${node.name}"` }
    : undefined;
}

/** Explains how the member gets a new volume. Without a quorum, no member can be replaced. */
function replacementAdvice(observation: Observation, ordinal: number): string {
  const { cluster, members } = observation;
  if (!members) return "";
  const warning = keepDiskAdvice(observation);
  if (warning !== undefined) return `: ${warning}`;
  const command = `run ${deleteDiskCommand(observation, ordinal)}`;
  const goneSinceMs = nodeGoneSinceMs(observation, ordinal);
  if (cluster.nodeGoneForMs === undefined || goneSinceMs === undefined) return `: to replace the member, ${command}`;
  const due = timestamp(goneSinceMs + cluster.nodeGoneForMs);
  return `: spec.autoReplace replaces the member after ${due}; to replace it now, ${command}`;
}

/** Tells the user how to confirm that a node is off, after which Kubernetes deletes its pods. */
export function fenceAdvice(node: string): string {
  return `if the node is off, run "kubectl taint node ${node} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"`;
}
