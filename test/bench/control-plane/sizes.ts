/** A simulated node has room for 110 pods, and a rollout needs a quarter more than it replaces. */
const MAX_PODS_PER_NODE = 80;
const PODS_PER_DEPLOYMENT = 20;

/** The size of the simulated cluster. */
export interface Sizes {
  readonly nodes: number;
  readonly pods: number;
  /** How many of the pods the rollout replaces. They have their own namespace, which is deleted later. */
  readonly rollout: number;
}

/** Adds the default size of the rollout. Throws if the control plane could not reach these sizes. */
export function checkedSizes(values: Omit<Sizes, "rollout"> & Partial<Sizes>): Sizes {
  const { nodes, pods, rollout = Math.ceil((3 * pods) / 10) } = values;
  if (rollout > pods) throw new Error(`--rollout must not exceed the ${String(pods)} pods`);
  const minNodes = Math.ceil(pods / MAX_PODS_PER_NODE);
  if (nodes < minNodes) throw new Error(`${String(pods)} pods need --nodes ${String(minNodes)} or more`);
  return { nodes, pods, rollout };
}

/** Divides pods among deployments, and returns the replicas of each by its name. */
export function deploymentSizes(prefix: string, pods: number): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  for (let remaining = pods; remaining > 0; remaining -= PODS_PER_DEPLOYMENT)
    sizes.set(`${prefix}-${String(sizes.size)}`, Math.min(remaining, PODS_PER_DEPLOYMENT));
  return sizes;
}
