import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { findCondition, type Condition, type ConditionUpdate } from "../../../types/condition.ts";
import { podAt } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { majority, voters } from "../quorum.ts";

/** With fewer voters, no placement survives the loss of every node. */
const MIN_VOTERS = 3;

type Update = ConditionUpdate<"MajorityColocated"> & { readonly reason: ClusterReason };

/** A node or a zone, and the voters' pods in it. */
interface Domain {
  readonly name: string;
  readonly pods: readonly Pod[];
}

/**
 * Computes the condition MajorityColocated, which exists only while it is True. A Kubernetes cluster with a single node
 * or zone gets no warning about it, because the members have nowhere else to go.
 */
export function placementCondition(observation: Observation, previous: readonly Condition[]): readonly Update[] {
  const { cluster, members, topology } = observation;
  if (cluster.desired < MIN_VOTERS) return [];
  const pods = voters(observation).flatMap(({ ordinal }) => podAt(observation, ordinal) ?? []);
  // The placement is not final while a pod has no node, or while members join or leave.
  if (pods.length !== cluster.desired || members?.length !== pods.length || pods.some(({ node }) => !node))
    return unchanged(previous);
  const node = majorityDomain(pods, (pod) => pod.node?.name);
  if (node && topology?.hasOneNode !== true)
    return [warning("MajorityOnOneNode", "node", node, "set spec.scheduling.podAntiAffinity to Required")];
  if (pods.some((pod) => pod.node?.state === "Unknown")) return unchanged(previous, "MajorityInOneZone");
  const zone = majorityDomain(pods, (pod) => pod.node?.zone);
  if (zone && (zone.pods.length < pods.length || topology?.hasOneZone === false))
    return [warning("MajorityInOneZone", "zone", zone, "use three zones and spec.scheduling.topologySpread")];
  return [];
}

function majorityDomain(pods: readonly Pod[], domainOf: (pod: Pod) => string | undefined): Domain | undefined {
  return pods
    .flatMap((pod) => domainOf(pod) ?? [])
    .map((name) => ({ name, pods: pods.filter((pod) => domainOf(pod) === name) }))
    .find((domain) => domain.pods.length >= majority(pods.length));
}

function warning(reason: ClusterReason, kind: string, { name, pods }: Domain, advice: string): Update {
  const names = pods.map((pod) => pod.name).toSorted();
  const message = `the ${kind} ${name} runs ${names.join(", ")}, so its failure would lose the quorum: ${advice}, and renew the volumes that cannot move`;
  return { type: "MajorityColocated", status: "True", reason, message };
}

function unchanged(previous: readonly Condition[], onlyReason?: ClusterReason): readonly Update[] {
  const condition = findCondition(previous, "MajorityColocated");
  if (!condition || (onlyReason !== undefined && condition.reason !== onlyReason)) return [];
  const { status, reason, message } = condition;
  return [{ type: "MajorityColocated", status, reason: reason as ClusterReason, message }];
}
