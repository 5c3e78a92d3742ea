import type { Decision } from "../decision.ts";
import { RETRY_MS, wait } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import type { FleetCluster } from "./upgrade.ts";

/**
 * Returns the key (`namespace/name`) of the cluster that must restart its pods before this cluster after an operator
 * upgrade, if there is one. A cluster without pods never waits.
 */
export function precedingUpgrade({ upgrade, pods }: Observation): string | undefined {
  if (!upgrade || pods.length === 0) return undefined;
  const clusterKey = nextClusterToUpgrade(upgrade.fleet);
  return clusterKey === upgrade.key ? undefined : clusterKey;
}

/** Returns a decision to wait while an operator upgrade is rolling another cluster first. */
export function waitForPrecedingUpgrade(observation: Observation): Decision | undefined {
  const clusterKey = precedingUpgrade(observation);
  if (clusterKey === undefined) return undefined;
  const message = `the operator was upgraded and restarts one cluster at a time: waiting for ${clusterKey}`;
  return wait("UpgradeWaiting", message, RETRY_MS.pod);
}

/**
 * Chooses the cluster whose pods restart next after an operator upgrade. Clusters restart one at a time, so that a
 * faulty release affects only one cluster.
 *
 * No other cluster starts while a rollout is in progress, or while a pod of the new release stays unhealthy. Healthy
 * clusters are chosen first, and a cluster that is stuck for another reason is chosen last. Sorting by name makes every
 * reconcile choose the same cluster.
 */
export function nextClusterToUpgrade(fleet: readonly FleetCluster[]): string | undefined {
  const clusters = fleet.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const waiting = clusters.filter(({ change, pods }) => change === "Operator" && pods.length > 0);
  const next =
    clusters.find(isBeingRolled) ??
    waiting.find(({ isHealthy, isStuck }) => isHealthy && !isStuck) ??
    waiting.find(({ isStuck }) => !isStuck) ??
    waiting[0];
  return next?.key;
}

function isBeingRolled({ change, lastChange, isRolling, pods, isStuck }: FleetCluster): boolean {
  if (change !== "None" || lastChange !== "Operator" || pods.length === 0) return false;
  if (!isRolling && pods.every(({ upToDate }) => upToDate)) return false;
  return !isStuck || pods.some(({ upToDate, ready }) => upToDate && !ready);
}
