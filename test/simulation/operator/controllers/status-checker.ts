import { findCondition, isTrue } from "#/operator/types/condition.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, LABELS, MEMBER_COMPONENT } from "#/operator/types/names.ts";
import { quantityValue } from "#/operator/types/schema/quantity.ts";
import type { StoredObject } from "#/test/support/fake-kube/json-object.ts";
import type { Simulation } from "./simulation.ts";
import { InvariantViolation } from "./simulated-raft.ts";

/** How long a status may be wrong while the operator is running. */
const MAX_STALE_MS = 60_000;

/** Compares the status of each cluster with its actual state. */
export class StatusChecker {
  /** By cluster UID: what is wrong with the status, and how long the operator has had to correct it. */
  readonly #mismatches = new Map<string, { readonly mismatch: string; readonly durationMs: number }>();

  /** Checks every cluster after a round of reconciles that took `elapsedMs`. */
  check(simulation: Simulation, elapsedMs: number): void {
    for (const object of simulation.objects.list("clusters")) {
      const cluster = object as unknown as EtcdCluster;
      const { uid, deletionTimestamp } = cluster.metadata;
      const mismatch = deletionTimestamp === undefined ? findMismatch(simulation, cluster) : undefined;
      if (mismatch === undefined) {
        this.#mismatches.delete(uid);
        continue;
      }
      const durationMs = (this.#mismatches.get(uid)?.durationMs ?? 0) + elapsedMs;
      this.#mismatches.set(uid, { mismatch, durationMs });
      if (durationMs > MAX_STALE_MS)
        throw new InvariantViolation(`the status of ${cluster.metadata.name} is wrong: ${mismatch}`);
    }
  }
}

function findMismatch({ objects, members }: Simulation, { metadata, spec, status }: EtcdCluster): string | undefined {
  if (!status) return "it is missing";
  const { observedGeneration, readyReplicas, conditions } = status;
  if (observedGeneration !== metadata.generation) return `observedGeneration ${String(observedGeneration)}`;
  const pods = objects.list("pods").filter(({ metadata: { labels } }) => {
    return labels?.[LABELS.cluster] === metadata.name && labels[LABELS.component] === MEMBER_COMPONENT;
  });
  const ready = pods.filter((pod) => pod.metadata.deletionTimestamp === undefined && isReady(pod)).length;
  if (readyReplicas !== ready) return `readyReplicas ${String(readyReplicas)} instead of ${String(ready)}`;
  // An in-place restore starts a new incarnation of the cluster's data. The members of the previous incarnation keep
  // serving until the restore stops them.
  const isServing = [...members.rafts].some(
    ([incarnation, raft]) => incarnation.startsWith(metadata.uid) && raft.isQuorate && (!status.partner || ready > 0),
  );
  // Until one of its own members has joined, a cluster that takes over an etcd has no endpoint that serves.
  const isBeforeJoin = members.source.size > 0 && ready === 0;
  if (isTrue(conditions, "Available") !== isServing && !isBeforeJoin)
    return `Available, while the members ${isServing ? "" : "do not "}serve`;
  const sites = members.processes
    .values()
    .filter(({ cluster }) => cluster === metadata.name)
    .flatMap(({ clusterUid, disk }) => {
      const raft = members.rafts.get(clusterUid);
      return raft?.find(disk.memberId) ? [raft.siteOf(disk.memberId)] : [];
    });
  if (status.partner && sites.some(({ role }) => role !== status.partner.role))
    return `the role ${status.partner.role}`;
  const isReportedDone = findCondition(conditions, "Progressing")?.reason === "AsWanted";
  const claims = objects.list("claims").filter(({ metadata: { labels, deletionTimestamp } }) => {
    return labels?.[LABELS.clusterUid] === metadata.uid && deletionTimestamp === undefined;
  });
  const smallest = Math.min(...claims.map((claim) => quantityValue(claim.status?.capacity?.storage) ?? Infinity));
  if ((quantityValue(status.volumeSize) ?? Infinity) !== smallest) return `volumeSize ${status.volumeSize}`;
  if (isReportedDone && smallest < quantityValue(spec.storage.size)) return "AsWanted, while a volume is too small";
  if (status.leader && !isServing) return `the leader ${status.leader}, while the members do not serve`;
  const unreported = findUnreportedProblem(conditions, pods, claims);
  if (unreported !== undefined) return unreported;
  const missingService = [`${metadata.name}-client`, `${metadata.name}-peers`].find(
    (name) => !objects.find("services", name),
  );
  return isReportedDone && missingService !== undefined ? `AsWanted without Service ${missingService}` : undefined;
}

function isReady(pod: StoredObject): boolean {
  return isTrue((pod["status"] as { readonly conditions?: never } | undefined)?.conditions, "Ready");
}

/**
 * Returns a mismatch if a pod cannot run and the cluster is not Degraded. Also returns one if pods wait for pending
 * claims and no condition names any of those claims.
 */
function findUnreportedProblem(conditions, pods, claims): string | undefined {
  // The pod of a kept copy has no member.
  const kept = claims.filter(({ metadata }) => metadata.annotations?.[ANNOTATIONS.keptCopy]);
  const isKept = (pod) => kept.some(({ metadata }) => metadata.name === `data-${pod.metadata.name}`);
  const failing = pods.find((pod) => pod.status?.containerStatuses?.[0].state.waiting && !isKept(pod));
  if (failing && !isTrue(conditions, "Degraded")) return `not Degraded, while ${failing.metadata.name} cannot run`;
  const pending = claims.filter(({ metadata, status }) => {
    return status?.phase === "Pending" && pods.some((pod) => `data-${pod.metadata.name}` === metadata.name);
  });
  const isNamed = pending.some(({ metadata }) => conditions.some(({ message }) => message.includes(metadata.name)));
  return pending.length > 0 && !isNamed ? `no condition names ${pending[0].metadata.name}` : undefined;
}
