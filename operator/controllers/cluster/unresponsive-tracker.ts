import { MEMBER_CONTAINER } from "../../types/names.ts";
import type { StoredPod } from "./cluster-objects.ts";

/**
 * Tracks since when each pod has not responded although its container is running.
 *
 * It uses the operator's own clock, because the clocks of the API server and the kubelets may differ from it. Time
 * before the container runs, such as a slow image pull, does not count. A restarted operator counts from zero.
 */
export class UnresponsiveTracker {
  /** By the UIDs of cluster and pod. */
  readonly #clusters = new Map<string, ReadonlyMap<string, number>>();

  /** Takes what a look at all pods of a cluster has found, and gives the beginnings of their silence. */
  update(clusterUid: string, unresponsive: readonly StoredPod[], nowMs: number): ReadonlyMap<string, number> {
    const previous = this.#clusters.get(clusterUid);
    const uids = unresponsive.filter(isRunning).map(({ metadata }) => metadata.uid);
    const current = new Map(uids.map((uid) => [uid, previous?.get(uid) ?? nowMs]));
    this.#clusters.set(clusterUid, current);
    return current;
  }

  forget(clusterUid: string): void {
    this.#clusters.delete(clusterUid);
  }
}

function isRunning({ status }: StoredPod): boolean {
  return status?.containerStatuses?.find(({ name }) => name === MEMBER_CONTAINER)?.state?.running !== undefined;
}
