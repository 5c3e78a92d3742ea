import { DEPLOYMENT_LABEL } from "./settled.ts";

/** The size of a deployment, and additions to its pods. */
export interface DeploymentOptions {
  readonly replicas?: number;
  readonly podLabels?: Readonly<Record<string, string>>;
  /** Further fields of the only container. */
  readonly container?: object;
}

/** Returns a Deployment whose pods the simulated nodes can run. */
export function deploymentBody(name: string, { replicas = 0, podLabels, container }: DeploymentOptions = {}): unknown {
  const labels = { [DEPLOYMENT_LABEL]: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, labels },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels: { ...labels, ...podLabels } },
        spec: { terminationGracePeriodSeconds: 5, containers: [{ name: "main", image: "simulated", ...container }] },
      },
    },
  };
}
