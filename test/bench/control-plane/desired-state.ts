import type { KubeObject } from "#/test/external/server/api/control-plane/kube-api.ts";
import { DEPLOYMENT_LABEL, unsettledReasons } from "#/test/external/server/api/control-plane/settled.ts";

/** The label of a pod that a rollout changes. */
export const VERSION_LABEL = "version";

/** The deployments of one namespace, as they were last requested. */
export interface DesiredNamespace {
  /** The size of each deployment. No name occurs in two namespaces. */
  readonly replicas: ReadonlyMap<string, number>;
  readonly version: string;
}

/** The namespaces that must exist, and no other one of the benchmark may. */
export type DesiredState = ReadonlyMap<string, DesiredNamespace>;

/** The objects of the cluster. */
export type ObservedState = Readonly<Record<"namespaces" | "deployments" | "pods", readonly KubeObject[]>>;

/** Returns how the cluster differs from the desired state. The pods of an earlier version must be gone. */
export function stateDifferences(desired: DesiredState, observed: ObservedState): readonly string[] {
  const replicas = new Map([...desired.values()].flatMap((namespace) => [...namespace.replicas]));
  const namespaces = observed.namespaces.map(({ metadata }) => metadata.name).filter((name) => !isBuiltIn(name));
  const leftOver = [
    ...namespaces.filter((name) => !desired.has(name)).map((name) => `namespace ${name}`),
    ...observed.deployments
      .filter(({ metadata }) => !replicas.has(metadata.name))
      .map(({ metadata }) => `deployment ${metadata.name}`),
    ...observed.pods.filter((pod) => !isDesiredPod(desired, pod)).map(({ metadata }) => `pod ${metadata.name}`),
  ];
  return [
    ...[...desired.keys()].filter((name) => !namespaces.includes(name)).map((name) => `namespace ${name} is not there`),
    ...unsettledReasons(replicas, observed.deployments, observed.pods),
    ...leftOver.map((object) => `${object} is still there`),
  ];
}

function isBuiltIn(namespace: string): boolean {
  return namespace === "default" || namespace.startsWith("kube-");
}

function isDesiredPod(desired: DesiredState, { metadata }: KubeObject): boolean {
  const { namespace = "", labels = {}, deletionTimestamp } = metadata;
  const wanted = desired.get(namespace);
  if (!wanted || deletionTimestamp !== undefined) return false;
  return wanted.replicas.has(labels[DEPLOYMENT_LABEL] ?? "") && labels[VERSION_LABEL] === wanted.version;
}
