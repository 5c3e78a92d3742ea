import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";

/** A cluster without the settings that belong to its namespace. */
export interface PortableSettings {
  readonly cluster: EtcdCluster;
  /** The omitted fields, for a message. */
  readonly omitted: readonly string[];
}

/**
 * Omits the settings that would keep a cluster's pods from starting in another namespace: the ServiceAccount, the IDs,
 * the variables from Secrets and ConfigMaps, and the variables and flags that refer to an omitted variable.
 */
export function portableSettings(cluster: EtcdCluster): PortableSettings {
  const { podSecurityContext, serviceAccount, env, server, ...rest } = cluster.spec;
  const variables: string[] = [];
  const usesOmitted = ({ value = "" }: { readonly value?: string }): boolean =>
    variables.some((name) => value.includes(`$(${name})`));
  for (const variable of env ?? []) {
    const { name, valueFrom } = variable;
    if (valueFrom?.secretKeyRef || valueFrom?.configMapKeyRef || usesOmitted(variable)) variables.push(name);
  }
  const { extraArgs } = server;
  const spec = {
    ...rest,
    ...(serviceAccount && serviceAccount.name === undefined && { serviceAccount }),
    ...(env && { env: env.filter(({ name }) => !variables.includes(name)) }),
    server: { ...server, ...(extraArgs && { extraArgs: extraArgs.filter((flag) => !usesOmitted(flag)) }) },
  };
  const omitted = [
    ...(podSecurityContext ? ["podSecurityContext"] : []),
    ...(serviceAccount?.name === undefined ? [] : ["serviceAccount.name"]),
    ...variables.map((name) => `env ${name}`),
    ...(extraArgs ?? []).filter(usesOmitted).map(({ name }) => `server.extraArgs ${name}`),
  ];
  return { cluster: { ...cluster, spec }, omitted };
}
