import type { KubeObject } from "./kube-api.ts";

/** The label by which a deployment selects its pods. */
export const DEPLOYMENT_LABEL = "deployment";

/**
 * Returns the reasons why a scaling round has not finished. The list is empty once every deployment has its desired
 * size and its pods are running.
 */
export function unsettledReasons(
  desired: ReadonlyMap<string, number>,
  deployments: readonly KubeObject[],
  pods: readonly KubeObject[],
): readonly string[] {
  const running = new Map<string, number>();
  for (const { metadata, status } of pods) {
    const name = metadata.labels?.[DEPLOYMENT_LABEL];
    if (name === undefined || status?.phase !== "Running" || metadata.deletionTimestamp !== undefined) continue;
    running.set(name, (running.get(name) ?? 0) + 1);
  }
  const deploymentsByName = new Map(deployments.map((deployment) => [deployment.metadata.name, deployment]));
  const reasons: string[] = [];
  for (const [name, replicas] of desired) {
    const deployment = deploymentsByName.get(name);
    const counts = deployment
      ? [deployment.spec?.replicas ?? 1, deployment.status?.readyReplicas ?? 0, running.get(name) ?? 0]
      : [];
    const { metadata, status } = deployment ?? {};
    const isObserved = (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
    if (counts.length === 0) reasons.push(`${name} is not there`);
    else if (!isObserved) reasons.push(`${name}: its newest generation was not observed`);
    else if (counts.some((count) => count !== replicas))
      reasons.push(`${name}: wanted ${String(replicas)}; spec, ready, running are ${counts.join(", ")}`);
  }
  return reasons;
}
