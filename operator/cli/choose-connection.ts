import type { Connection } from "../kube/connection.ts";
import { inClusterConnection } from "./in-cluster-connection.ts";

/** The flags that select the API server. An empty string means that the flag is not set. */
export interface ConnectionChoice {
  readonly kubeconfig: string;
  readonly context: string;
}

/**
 * Chooses the connection to the API server. It prefers an explicitly selected kubeconfig or context, then the service
 * account of this process's pod, and then the kubeconfig that kubectl would use.
 */
export async function chooseConnection(
  { kubeconfig, context }: ConnectionChoice,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Connection> {
  const isExplicit = kubeconfig !== "" || context !== "" || (environment["KUBECONFIG"] ?? "") !== "";
  const inCluster = isExplicit ? undefined : await inClusterConnection(environment);
  if (inCluster) return inCluster;
  const { kubeconfigConnection } = await import("../kube/kubeconfig-connection.ts");
  return kubeconfigConnection({ ...(kubeconfig !== "" && { file: kubeconfig }), ...(context !== "" && { context }) });
}
