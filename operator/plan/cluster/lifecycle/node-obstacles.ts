import { claimName, podName } from "../../../types/names.ts";
import { claimAt, podAt, unhealthyPodMessage } from "../member-pod.ts";
import { nodeProblem } from "../node-problem.ts";
import type { Observation, Pod } from "../observation.ts";
import type { ObservedNode } from "../observed-node.ts";
import type { Decision } from "../decision.ts";
import { RETRY_MS, isPassive, wait } from "../make-decision.ts";
import { seedOrdinal } from "../seeding/seed.ts";

/** How long a dead node may still be reported as ready. Kubernetes needs about 50 seconds by default. */
const NODE_DETECTION_LIMIT_MS = 120_000;

/**
 * Describes the nodes that would keep an in-place restore from finishing, or from rolling back. The restore needs every
 * pod to stop and a Job to run beside the first volume. A rollback needs the stopped pods to start again.
 */
export function obstaclesBeforeStop(observation: Observation): readonly string[] {
  const pods = observation.pods.filter((pod) => isNodeDown(pod.node) || mayBeOnDeadNode(observation, pod));
  const seed = seedOrdinal(observation);
  const volumes = observation.claims.filter(({ ordinal }) => {
    const pod = podAt(observation, ordinal);
    return (ordinal === seed || pod?.node !== undefined) && !pods.some((other) => other === pod);
  });
  return [
    ...pods.map((pod) => stuckPodMessage(observation, pod)),
    ...volumes.flatMap(({ ordinal }) => volumeObstacle(observation, ordinal) ?? []),
  ];
}

/** Describes the nodes that hold up an in-place restore which has begun to stop the pods. */
export function obstaclesAfterStop(observation: Observation): readonly string[] {
  const seed = seedOrdinal(observation);
  const isPromotion = observation.replacement?.source === "Volume";
  const pods = observation.pods.filter(({ ordinal, node, terminating }) => {
    if (isPromotion && ordinal !== seed) return false;
    // A pod that the kubelet fails to delete is the only sign of a dead node that the operator may not read.
    return (
      isNodeDown(node) || (terminating && node?.state === "Unknown" && nodeProblem(observation, ordinal) !== undefined)
    );
  });
  const volume = podAt(observation, seed)?.node ? undefined : volumeObstacle(observation, seed);
  return [...pods.map((pod) => stuckPodMessage(observation, pod)), ...(volume === undefined ? [] : [volume])];
}

/** Checks whether a member's pod could start again now if it were stopped. */
export function canRestartOnNode(observation: Observation, ordinal: number | undefined): boolean {
  return !isNodeDown(podAt(observation, ordinal)?.node) && !isUnusable(claimAt(observation, ordinal)?.node);
}

/** Checks whether the node's kubelet is known to be unable to stop or start a pod. */
export function isNodeDown(node: ObservedNode | undefined): boolean {
  return node?.state === "Unreachable" || node?.state === "NotReady";
}

/** Checks whether a pod is due to stop, on a node that may be dead. */
export function isLeftBehind({ terminating, process, node }: Pod): boolean {
  return terminating && (process.kind === "Unreachable" || isNodeDown(node));
}

function isUnusable(node: ObservedNode | undefined): boolean {
  return isNodeDown(node) || node?.state === "Gone" || node?.isCordoned === true;
}

/**
 * Checks whether a pod is silent for a reason that its kubelet does not explain. A node that is still reported as ready
 * long after that began is alive.
 */
export function mayBeOnDeadNode({ nowMs }: Observation, pod: Pod): boolean {
  const { node, process, problem, terminating, unresponsiveSinceMs, sinceMs } = pod;
  if (!node || process.kind !== "Unreachable" || (problem !== undefined && !terminating)) return false;
  return node.state !== "Ready" || nowMs - (unresponsiveSinceMs ?? sinceMs) < NODE_DETECTION_LIMIT_MS;
}

function stuckPodMessage(observation: Observation, { ordinal, node }: Pod): string {
  const name = node?.name ?? "";
  const suspicion = `its node ${name} may be down: see "kubectl describe node ${name}"`;
  return nodeProblem(observation, ordinal)?.message ?? `${unhealthyPodMessage(observation, ordinal)}, and ${suspicion}`;
}

function volumeObstacle(observation: Observation, ordinal: number): string | undefined {
  const { node, terminating } = claimAt(observation, ordinal) ?? {};
  if (!node || terminating || !isUnusable(node)) return undefined;
  const pod = podName(observation.cluster.name, ordinal);
  if (node.state === "Ready")
    return `the volume of ${pod} is tied to the cordoned node ${node.name}: run "kubectl uncordon ${node.name}"`;
  const problem =
    nodeProblem(observation, ordinal)?.message ??
    `the volume of ${pod} is tied to the node ${node.name}, which is down`;
  // With a quorum, the message already says how to replace the member.
  if (observation.members) return problem;
  const objects = `pvc/${claimName(observation.cluster.name, ordinal)} pod/${pod}`;
  return `${problem}; if that disk is lost, run "kubectl delete ${objects} --wait=false --ignore-not-found"`;
}

/**
 * Reports the nodes that hold up the restore, unless `decision` has a step to execute. Such a step may remove the
 * obstacle, for example by replacing a member. The EtcdRestore fails if the reason RestoreBlocked lasts too long.
 */
export function reportObstacles(decision: Decision, effect: string, obstacles: readonly string[]): Decision {
  if (obstacles.length === 0 || !isPassive(decision)) return decision;
  return wait("RestoreBlocked", `${effect}, because ${obstacles.join("; ")}`, RETRY_MS.pod, decision.operation);
}
