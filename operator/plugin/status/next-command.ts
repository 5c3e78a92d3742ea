import { shellQuote } from "../../../server/cli/io/shell-quote.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { admittedPartner, followsPartner } from "../../types/cluster/partner-state.ts";
import { LABELS } from "../../types/names.ts";

/** The placeholder for the context of the partner's Kubernetes, which the plugin does not know. */
const OTHER_CONTEXT = "OTHER_CONTEXT";

/** A cluster, and the flags with which the user has reached its Kubernetes. */
export interface Target {
  readonly cluster: EtcdCluster;
  readonly kubectlFlags?: readonly string[];
}

/** Returns a kubectl command that reaches the cluster's namespace as the user has. */
export function kubectl({ cluster, kubectlFlags = [] }: Target, args: string): string {
  return ["kubectl", args, "-n", cluster.metadata.namespace, ...kubectlFlags.map(shellQuote)].join(" ");
}

/** Returns the command that opens the cluster's spec. */
export function editCluster(target: Target): string {
  return kubectl(target, `edit etcdcluster ${target.cluster.metadata.name}`);
}

/** Returns the command that lists the operator's pods. */
export function findOperator({ kubectlFlags = [] }: Target): string {
  return [`kubectl get pods -A -l ${LABELS.name}=kvorum-operator`, ...kubectlFlags.map(shellQuote)].join(" ");
}

/** Returns a command of the plugin for the cluster's partner. */
export function inOtherSite({ cluster }: Target, command: string): string {
  const { name = "", namespace = "" } = admittedPartner(cluster) ?? cluster.status?.partner ?? {};
  return `kubectl kvorum ${command} ${name} -n ${namespace} --context ${OTHER_CONTEXT}`;
}

/** Returns a command of the plugin that works in both sites, starting from this one. */
export function inBothSites(target: Target, command: string): string {
  return `${kubectl(target, `kvorum ${command} ${target.cluster.metadata.name}`)} --partner-context ${OTHER_CONTEXT}`;
}

/** Returns a command of the plugin that works in both sites, starting from the primary. */
export function inPrimary(target: Target, command: string): string {
  return followsPartner(target.cluster)
    ? `${inOtherSite(target, command)} --partner-context THIS_CONTEXT`
    : inBothSites(target, command);
}
