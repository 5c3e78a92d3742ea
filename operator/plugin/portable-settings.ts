import { configMapKind, secretKind, serviceAccountKind } from "../kube/kinds.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { UserEnvVar } from "../types/cluster-spec/env-schema.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";

/** A cluster without the settings that belong to its namespace. */
export interface PortableSettings {
  readonly cluster: EtcdCluster;
  /** The omitted fields, for a message. */
  readonly omitted: readonly string[];
}

/** An object that a setting names, and the key that it needs in a Secret or a ConfigMap. */
export interface Reference {
  readonly kind: ResourceKind;
  readonly name: string;
  readonly key?: string;
}

/** What is known of the namespace that a cluster's settings go to. */
export interface Destination {
  readonly has: (reference: Reference) => boolean;
  /** Whether its pods may use the cluster's user and group IDs. */
  readonly acceptsIds: boolean;
}

const UNKNOWN: Destination = { has: () => false, acceptsIds: false };

/**
 * Omits the settings that would keep a cluster's pods from starting in another namespace: the ServiceAccount, the IDs,
 * the variables from Secrets and ConfigMaps, and the variables and flags that refer to an omitted variable. A setting
 * stays if the destination has what it names.
 */
export function portableSettings(cluster: EtcdCluster, { has, acceptsIds } = UNKNOWN): PortableSettings {
  const { podSecurityContext, serviceAccount, env, server, ...rest } = cluster.spec;
  const variables: string[] = [];
  const usesOmitted = ({ value = "" }: { readonly value?: string }): boolean =>
    variables.some((name) => value.includes(`$(${name})`));
  for (const variable of env ?? []) {
    const source = sourceOf(variable);
    if ((source && !has(source)) || usesOmitted(variable)) variables.push(variable.name);
  }
  const { extraArgs } = server;
  const hasAccount = serviceAccount?.name === undefined || has({ kind: serviceAccountKind, name: serviceAccount.name });
  const spec = {
    ...rest,
    ...(podSecurityContext && acceptsIds && { podSecurityContext }),
    ...(serviceAccount && hasAccount && { serviceAccount }),
    ...(env && { env: env.filter(({ name }) => !variables.includes(name)) }),
    server: { ...server, ...(extraArgs && { extraArgs: extraArgs.filter((flag) => !usesOmitted(flag)) }) },
  };
  const omitted = [
    ...(podSecurityContext && !acceptsIds ? ["podSecurityContext"] : []),
    ...(hasAccount ? [] : ["serviceAccount.name"]),
    ...variables.map((name) => `env ${name}`),
    ...(extraArgs ?? []).filter(usesOmitted).map(({ name }) => `server.extraArgs ${name}`),
  ];
  return { cluster: { ...cluster, spec }, omitted };
}

function sourceOf({ valueFrom: { secretKeyRef, configMapKeyRef } = {} }: UserEnvVar): Reference | undefined {
  const source = secretKeyRef ?? configMapKeyRef;
  return source && { kind: secretKeyRef ? secretKind : configMapKind, name: source.name, key: source.key };
}
