import type { MemberStatus } from "../../types/cluster/etcd-cluster-status.ts";
import { metricValue, type Scrapes } from "../members/member-metrics.ts";
import type { MemberPod } from "../session.ts";

/** What a member's pod and metrics show now. */
export interface CurrentHealth {
  /** Unreachable: its metrics cannot be read, although those of another member can. */
  readonly state: "Healthy" | "Missing" | "Terminating" | "NotReady" | "Unreachable" | "NoLeader";
  /** Undefined if the member's metrics were not read. */
  readonly role: MemberStatus["role"];
}

/** Derives a member's health from its pod and its metrics, without the cluster's status. */
export function currentHealth(name: string, pods: readonly MemberPod[], { texts }: Scrapes): CurrentHealth {
  const pod = pods.find(({ metadata }) => metadata.name === name);
  const metrics = texts.get(name);
  const role = roleOf(metrics);
  if (!pod) return { state: "Missing", role };
  if (pod.metadata.deletionTimestamp !== undefined) return { state: "Terminating", role };
  if (metricValue(metrics, "etcd_server_has_leader") === 0) return { state: "NoLeader", role };
  // A learner is healthy before its pod is ready.
  if (!isPodReady(pod) && role !== "Learner") return { state: "NotReady", role };
  // A pod on a dead node stays ready until Kubernetes notices that the node is gone.
  return { state: metrics === undefined && texts.size > 0 ? "Unreachable" : "Healthy", role };
}

/** Checks whether a pod is ready and is not being deleted, which is how `status.readyReplicas` counts it. */
export function isPodReady({ metadata, status }: MemberPod): boolean {
  const isReady = status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True");
  return isReady === true && metadata.deletionTimestamp === undefined;
}

function roleOf(metrics: string | undefined): MemberStatus["role"] {
  const isLeader = metricValue(metrics, "etcd_server_is_leader");
  if (isLeader === undefined) return undefined;
  if (metricValue(metrics, "etcd_server_is_learner") === 1) return "Learner";
  return isLeader === 1 ? "Leader" : "Follower";
}
