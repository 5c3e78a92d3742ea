import { claimName } from "../../../types/names.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt, podAt } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { runningMembers } from "./survivors.ts";

/** Returns the ordinals whose volumes may hold data that the backups of the running members do not cover. */
export function volumesNeedingBackup(observation: Observation): readonly number[] {
  const running = runningMembers(observation).map(({ ordinal }) => ordinal);
  return observation.claims.flatMap(({ ordinal }) => {
    const process = podAt(observation, ordinal)?.process;
    // Only the state Empty proves that there is no data. A member that has lost its log may still have its database.
    const isEmpty = process?.kind === "Waiting" && process.volume === "Empty";
    return running.includes(ordinal) || isEmpty ? [] : [ordinal];
  });
}

/**
 * Backs up the volumes of the members that were not running when a recovery from a lost quorum began. A Job reads each
 * volume after all pods have stopped and before any volume is changed. An unreadable volume or a deleted claim is
 * skipped. Any other failure blocks the recovery.
 */
export function backUpVolumes(observation: Observation): Decision | undefined {
  const { recovery, cluster, recorded } = observation;
  const inFlight = recorded.operation;
  for (const { ordinal, backup } of recovery?.volumes ?? []) {
    const claim = claimAt(observation, ordinal);
    if (claim?.terminating !== false) continue;
    const name = claimName(cluster.name, ordinal);
    const message = `backing up ${name} before its data is replaced, because its member is not running`;
    if (!backup)
      return {
        ...act({ kind: "BackUpSurvivor", ordinal, fromVolume: true }, "Recovering", message),
        ...(inFlight && { operation: inFlight }),
      };
    const backupMessage = `EtcdBackup ${backup.name}: ${backup.message}`;
    const location = claim.node ? ` on the node ${claim.node.name}` : "";
    const lostDiskAdvice = `if that disk${location} is lost, run "kubectl delete pvc ${name} --wait=false"`;
    if (backup.state === "Pending")
      return wait("Recovering", `${message}; ${lostDiskAdvice}. ${backupMessage}`, RETRY_MS.pod, inFlight);
    if (backup.state === "Failed") {
      const advice = `increase spec.recovery.attempt to take new snapshots, or, ${lostDiskAdvice}`;
      return wait("RecoveryBlocked", `${name} has no backup: ${advice}. ${backupMessage}`, RETRY_MS.pod, inFlight);
    }
  }
  return undefined;
}
