import { isFault } from "../../kube/kube-error.ts";
import { timestamp } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { runbookSuffix } from "../../types/cluster/runbook.ts";
import type { Scrapes } from "../members/member-metrics.ts";
import type { MemberPod, Session } from "../session.ts";
import { currentHealth, isPodReady } from "./current-health.ts";
import { expiredLease, type OperatorLease } from "./expired-lease.ts";
import { findOperator, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";

/** A cluster, and the current facts with which its status is compared. */
export interface StatusEvidence extends Target {
  /** Undefined if the user may not list pods. */
  readonly pods: readonly MemberPod[] | undefined;
  readonly scrapes: Scrapes;
  /** Set if it is known that no operator is running. */
  readonly expiredLease: OperatorLease | undefined;
}

/**
 * Reports a status that no operator keeps up to date. The operator writes a status only when it changes, so its age
 * proves nothing. It is stale if the operator's Lease has expired, or if the pods or the members contradict it.
 */
export function staleStatus(evidence: StatusEvidence): Problem | undefined {
  const { cluster, expiredLease: lease } = evidence;
  const causes = [
    ...(lease
      ? [`no operator is running (the Lease ${lease.key} was last renewed at ${timestamp(lease.renewedMs)})`]
      : []),
    ...contradictions(evidence),
  ];
  if (causes.length === 0) return undefined;
  const check = `that the operator is running and watches the namespace ${cluster.metadata.namespace}`;
  const remedy = `${lease ? "Check" : "If this lasts, check"} ${check}.`;
  const message = `the status is stale: ${causes.join("; ")}`;
  return { severity: "Unknown", reason: "StatusStale", message, remedy, command: findOperator(evidence) };
}

/**
 * Prints a warning if the status is stale or the operator cannot reach members, for a command that relies on the status
 * or waits for the operator.
 */
export async function warnIfStale(session: Session, cluster: EtcdCluster): Promise<void> {
  const [pods, lease] = await Promise.all([
    session.pods(cluster.metadata.name).catch(ignoreForbidden),
    expiredLease(session),
  ]);
  const stale = staleStatus({ cluster, pods, scrapes: { texts: new Map(), failures: [] }, expiredLease: lease });
  if (stale) session.printNote(`warning: ${stale.message}. ${stale.remedy ?? ""}`);
  const unknown = cluster.status?.members?.flatMap(({ name, healthUnknown }) => (healthUnknown ? [name] : [])) ?? [];
  if (stale || unknown.length === 0) return;
  const warning = `the operator cannot reach ${unknown.join(", ")}, but Kubernetes reports no failure there`;
  session.printNote(`warning: ${warning}${runbookSuffix("MembersUnreachable")}`);
}

/** Swallows the error of a read that the user has no permission for, and throws any other. */
export function ignoreForbidden(error: unknown): undefined {
  if (!isFault(error, "Forbidden")) throw error;
}

function contradictions({ cluster: { status }, pods, scrapes }: StatusEvidence): readonly string[] {
  if (!pods) return [];
  const failed = (status?.members ?? []).flatMap(({ name, healthy, role }) => {
    const { state } = currentHealth(name, pods, scrapes);
    const isContradicted = healthy && state !== "Healthy" && !(role === "Learner" && state === "NotReady");
    return isContradicted ? [`it lists ${name} as healthy, which is now ${state}`] : [];
  });
  const ready = pods.filter(isPodReady).length;
  // Fewer ready pods contradict nothing here, because the status already lists their members as unhealthy.
  if (failed.length > 0 || ready <= (status?.readyReplicas ?? ready)) return failed;
  return [`it counts ${String(status?.readyReplicas)} ready pods, and there are ${String(ready)}`];
}
