import { findCondition, isTrue } from "../../../../operator/types/condition.ts";
import type { EtcdCluster } from "../../../../operator/types/cluster/etcd-cluster.ts";
import { LABELS, MEMBER_COMPONENT } from "../../../../operator/types/names.ts";
import { quantityValue } from "../../../../operator/types/schema/quantity.ts";
import type { StoredObject } from "../../../support/fake-kube/json-object.ts";
import type { Simulation } from "./simulation.ts";
import { Breach } from "./simulated-raft.ts";

/** So long a status may be wrong while the operator lives. */
const LIMIT_MS = 60_000;

/** Compares what each cluster's status says with what is. */
export class HonestStatus {
  /** By cluster: what is wrong, and for how long the operator has had the time to mend it. */
  readonly #wrong = new Map<string, { readonly what: string; readonly forMs: number }>();

  /** After the operator has had its turn, which took so long. */
  look(simulation: Simulation, turnMs: number): void {
    for (const object of simulation.objects.list("clusters")) {
      const cluster = object as unknown as EtcdCluster;
      const { uid, deletionTimestamp } = cluster.metadata;
      const what = deletionTimestamp === undefined ? lieOf(simulation, cluster) : undefined;
      if (what === undefined) {
        this.#wrong.delete(uid);
        continue;
      }
      const forMs = (this.#wrong.get(uid)?.forMs ?? 0) + turnMs;
      this.#wrong.set(uid, { what, forMs });
      if (forMs > LIMIT_MS) throw new Breach(`the status of ${cluster.metadata.name} is wrong: ${what}`);
    }
  }
}

function lieOf({ objects, members }: Simulation, { metadata, spec, status }: EtcdCluster): string | undefined {
  if (!status) return "there is none";
  const { observedGeneration, readyReplicas, conditions } = status;
  if (observedGeneration !== metadata.generation) return `observedGeneration ${String(observedGeneration)}`;
  const pods = objects.list("pods").filter(({ metadata: { labels } }) => {
    return labels?.[LABELS.cluster] === metadata.name && labels[LABELS.component] === MEMBER_COMPONENT;
  });
  const ready = pods.filter((pod) => pod.metadata.deletionTimestamp === undefined && isReady(pod)).length;
  if (readyReplicas !== ready) return `readyReplicas ${String(readyReplicas)} instead of ${String(ready)}`;
  // Until a restore in place has stopped them, the members of the life before serve.
  const serves = [...members.rafts].some(([life, raft]) => life.startsWith(metadata.uid) && raft.isQuorate);
  if (isTrue(conditions, "Available") !== serves) return `Available, while the members ${serves ? "" : "do not "}serve`;
  const saysDone = findCondition(conditions, "Progressing")?.reason === "AsWanted";
  const claims = objects.list("claims").filter(({ metadata: { labels, deletionTimestamp } }) => {
    return labels?.[LABELS.clusterUid] === metadata.uid && deletionTimestamp === undefined;
  });
  const smallest = Math.min(...claims.map((claim) => quantityValue(claim.status?.capacity?.storage) ?? Infinity));
  if ((quantityValue(status.volumeSize) ?? Infinity) !== smallest) return `volumeSize ${status.volumeSize}`;
  if (saysDone && smallest < quantityValue(spec.storage.size)) return "AsWanted, while a volume is too small";
  if (status.leader && !serves) return `the leader ${status.leader}, while the members do not serve`;
  const hidden = hiddenTrouble(conditions, pods, claims);
  if (hidden !== undefined) return hidden;
  const lacks = [`${metadata.name}-client`, `${metadata.name}-peers`].find((name) => !objects.find("services", name));
  return saysDone && lacks !== undefined ? `AsWanted without Service ${lacks}` : undefined;
}

function isReady(pod: StoredObject): boolean {
  return isTrue((pod["status"] as { readonly conditions?: never } | undefined)?.conditions, "Ready");
}

/** A pod that cannot run makes the cluster Degraded, and some condition names a pending claim that a pod waits for. */
function hiddenTrouble(conditions, pods, claims): string | undefined {
  const failing = pods.find(({ status }) => status?.containerStatuses?.[0].state.waiting);
  if (failing && !isTrue(conditions, "Degraded")) return `not Degraded, while ${failing.metadata.name} cannot run`;
  const pending = claims.filter(({ metadata, status }) => {
    return status?.phase === "Pending" && pods.some((pod) => `data-${pod.metadata.name}` === metadata.name);
  });
  const isNamed = pending.some(({ metadata }) => conditions.some(({ message }) => message.includes(metadata.name)));
  return pending.length > 0 && !isNamed ? `no condition names ${pending[0].metadata.name}` : undefined;
}
