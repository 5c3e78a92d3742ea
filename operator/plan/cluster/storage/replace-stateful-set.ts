import type { Decision } from "../decision.ts";
import { templateTooSmall } from "../lifecycle/template-fit.ts";
import { precedingUpgrade } from "../lifecycle/upgrade-order.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import type { Observation, Pod } from "../observation.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { dataTooLarge } from "../space/lower-quota.ts";

const MESSAGE = "replacing the StatefulSet to change its claim template; the pods keep running";

/**
 * Deletes a StatefulSet whose immutable claim template is outdated, and leaves its pods running. `adoptPods` creates
 * the next one.
 */
export function replaceStatefulSet(observation: Observation): Decision | undefined {
  const { statefulSet } = observation;
  // Wait while another cluster is due to upgrade first, because a new StatefulSet would get the upgraded operator's pod
  // template.
  if (statefulSet?.hasOutdatedClaimTemplate !== true || precedingUpgrade(observation) !== undefined) return undefined;
  const sizeProblem =
    dataTooLarge(observation, "Renew", observation.cluster.newQuotaBytes) ?? templateTooSmall(observation);
  if (sizeProblem !== undefined) return undefined;
  // If a StatefulSet adopts a pod while the StatefulSet is being deleted, Kubernetes deletes that pod too.
  if (!statefulSet.templateObserved || observation.pods.some(isRunningOrphan))
    return keepingOperation(observation, wait("ApplyingObjects", MESSAGE, RETRY_MS.memberProcess));
  return keepingOperation(observation, act({ kind: "DeleteStatefulSet" }, "ApplyingObjects", MESSAGE));
}

/**
 * Creates a StatefulSet for pods that have none. The planner tries this rule before the other rules for pods and
 * members, because those rules stop pods through the StatefulSet.
 */
export function adoptPods(observation: Observation): Decision | undefined {
  const { statefulSet, pods } = observation;
  if (statefulSet?.isOrphaning === true)
    return keepingOperation(observation, wait("ApplyingObjects", MESSAGE, RETRY_MS.memberProcess));
  if (statefulSet || !pods.some(isRunningOrphan)) return undefined;
  const replicas = Math.max(...pods.map(({ ordinal }) => ordinal)) + 1;
  return keepingOperation(observation, act({ kind: "ScaleStatefulSet", replicas }, "ApplyingObjects", MESSAGE));
}

/** Checks whether a pod would keep running after its EtcdCluster is deleted, because no StatefulSet owns the pod. */
export function isRunningOrphan({ isOrphan, isForFormerData, terminating }: Pod): boolean {
  return isOrphan === true && isForFormerData !== true && !terminating;
}

function keepingOperation(observation: Observation, decision: Decision): Decision | undefined {
  const { operation } = observation.recorded;
  return unlessBackingOff(observation, { ...decision, ...(operation && { operation }) });
}
