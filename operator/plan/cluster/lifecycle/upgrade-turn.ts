import type { Observation } from "../observation.ts";
import type { FleetCluster } from "./upgrade.ts";

/** The cluster that is rolled before this one, if one is; a cluster without pods waits for nobody. */
export function upgradeAfter({ upgrade, pods }: Observation): string | undefined {
  if (!upgrade || pods.length === 0) return undefined;
  const turn = upgradeTurn(upgrade.fleet);
  return turn === upgrade.key ? undefined : turn;
}

/**
 * The cluster whose turn it is after an upgrade of the operator: one at a time, so that a release that harms clusters harms
 * one. Nobody's turn comes while pods are being rolled, or while one that has the new release does not get well. A cluster
 * that does not get on for another reason is passed over: it comes last. Those that are well go first; the order of names
 * makes every look choose the same.
 */
export function upgradeTurn(fleet: readonly FleetCluster[]): string | undefined {
  const clusters = fleet.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const waiting = clusters.filter(({ change, pods }) => change === "Operator" && pods.length > 0);
  const next =
    clusters.find(isBeingRolled) ??
    waiting.find(({ isWell, isStuck }) => isWell && !isStuck) ??
    waiting.find(({ isStuck }) => !isStuck) ??
    waiting[0];
  return next?.key;
}

function isBeingRolled({ change, lastChange, isRolling, pods, isStuck }: FleetCluster): boolean {
  if (change !== "None" || lastChange !== "Operator" || pods.length === 0) return false;
  if (!isRolling && pods.every(({ upToDate }) => upToDate)) return false;
  return !isStuck || pods.some(({ upToDate, ready }) => upToDate && !ready);
}
