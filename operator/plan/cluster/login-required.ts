import { RETRY_MS, act, operationFor, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import { restartObstacle } from "./known-damage.ts";
import { unhealthyPodMessage } from "./member-pod.ts";
import type { Observation } from "./observation.ts";
import { canRestartWithoutDataLoss } from "./lifecycle/restart-outdated.ts";
import { blockRestart } from "./lifecycle/template-fit.ts";
import { memberPods } from "./storage/kept-copies.ts";

/** Explains what the operator cannot do without a login, and how the user can fix it. */
const LOGIN_REQUIRED_MESSAGE =
  "authentication is enabled and the operator cannot log in, so it cannot add, remove, replace or restart members or take backups: set spec.tls.mode to Optional so that it can log in with a certificate, or run etcdctl --user root auth disable";

/** Returns the names of the pods that require a login and appear healthy to an unauthenticated client. */
export function healthyPodsRequiringLogin({ pods }: Observation): readonly string[] {
  return pods.flatMap(({ name, process }) => (process.kind === "LoginRequired" && process.healthy ? [name] : []));
}

/**
 * Restarts outdated pods with TLS, so that the operator can log in with its certificate. The pods restart one at a
 * time, without a login, and only while all of them are serving. This allows a snapshot that was taken with
 * authentication enabled to be restored into members without TLS.
 */
export function restartForLogin(observation: Observation): Decision | undefined {
  const { cluster, statefulSet } = observation;
  const pods = memberPods(observation);
  if (cluster.tls.newPodsUseTls !== true || !statefulSet?.templateObserved) return undefined;
  const areAllServing = pods.every(({ ready, terminating, process }) => {
    return ready && !terminating && (process.kind === "LoginRequired" || process.kind === "Running") && process.healthy;
  });
  if (!areAllServing || healthyPodsRequiringLogin(observation).length === 0) return undefined;
  const outdated = pods.filter((candidate) => !candidate.upToDate && canRestartWithoutDataLoss(observation, candidate));
  const pod = outdated.find((candidate) => restartObstacle(observation, candidate) === undefined) ?? outdated[0];
  if (!pod) return undefined;
  const obstacle = pod.replacementRefusal ?? restartObstacle(observation, pod);
  if (obstacle !== undefined) return blockRestart(observation, obstacle);
  const message = `restarting ${pod.name} with TLS: authentication is enabled, and the operator needs a certificate to log in`;
  const rolling = { ...operationFor(observation, "Rollout", pod.name), podUid: pod.uid };
  return act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, "RolloutInProgress", message, rolling);
}

/**
 * Returns a decision to wait with the reason LoginRequired if members are serving but authentication locks the operator
 * out. A cluster that is serving has a quorum, even though the operator cannot read its member list.
 */
export function loginRequired(observation: Observation): Decision | undefined {
  const serving = healthyPodsRequiringLogin(observation);
  if (serving.length === 0) return undefined;
  const others = observation.pods.filter(({ name }) => !serving.includes(name));
  const message = [
    LOGIN_REQUIRED_MESSAGE,
    ...others.map(({ ordinal }) => unhealthyPodMessage(observation, ordinal)),
  ].join("; ");
  return wait("LoginRequired", message, RETRY_MS.manualFix, observation.recorded.operation);
}
