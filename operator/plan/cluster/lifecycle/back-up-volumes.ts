import { claimName, podName } from "../../../types/names.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { claimAt } from "../member-pod.ts";
import type { Claim, Observation } from "../observation.ts";
import { runningMembers } from "./survivors.ts";
import { isEmpty, keepStep } from "../storage/volume-deletion.ts";

/**
 * Returns the ordinals whose volumes may hold data that the backups of the running members do not cover. Such a backup
 * has only the entries that its member has applied.
 */
export function volumesNeedingBackup(observation: Observation): readonly number[] {
  const covered = runningMembers(observation)
    .filter(({ ordinal, process }) => {
      const backup = observation.recovery?.backups.find((candidate) => candidate.ordinal === ordinal);
      return (process.lastEntry?.index ?? Infinity) <= (backup?.raftIndex ?? 0);
    })
    .map(({ ordinal }) => ordinal);
  return observation.claims
    .filter((claim) => !covered.includes(claim.ordinal) && !claim.isKept && !isEmpty(observation, claim))
    .map(({ ordinal }) => ordinal);
}

/**
 * Backs up the volumes that `volumesNeedingBackup` chose when a recovery from a lost quorum began. A Job reads each
 * volume after all pods have stopped and before any volume is changed. An unreadable volume or a deleted claim is
 * skipped, and a failover keeps such a volume. Any other failure blocks the recovery.
 */
export function backUpVolumes(observation: Observation): Decision | undefined {
  const { recovery, cluster, recorded } = observation;
  const inFlight = recorded.operation;
  for (const { ordinal, backup } of recovery?.volumes ?? []) {
    const claim = claimAt(observation, ordinal);
    if (claim?.terminating !== false) continue;
    const name = claimName(cluster.name, ordinal);
    const message = `backing up ${name} before its data is replaced, because it may hold writes that no backup has`;
    if (!backup)
      return {
        ...act({ kind: "BackUpSurvivor", ordinal, fromVolume: true }, "Recovering", message),
        ...(inFlight && { operation: inFlight }),
      };
    const backupMessage = `EtcdBackup ${backup.name}: ${backup.message}`;
    const isFailover = observation.inPlaceRestore?.inProgress?.kind === "Failover";
    if (backup.state === "Unreadable" && isFailover && !claim.isKept)
      return keepUnreadable(observation, claim, backupMessage);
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

/** The restore writes to the volume of ordinal 0, so a failover through a store cannot keep that one. */
function keepUnreadable({ cluster, recorded: { operation } }: Observation, claim: Claim, cause: string): Decision {
  const name = claimName(cluster.name, claim.ordinal);
  if (claim.ordinal > 0)
    return act(keepStep(claim), "Recovering", `keeping ${name}, which has no backup. ${cause}`, operation);
  const keep = "to keep it, remove spec.recovery, and then fail over without a store";
  const giveUp = `to give up its data, run "kubectl delete pvc ${name} --wait=false"`;
  const message = `the restore would replace ${name}, which has no backup: ${keep}; ${giveUp}. ${cause}`;
  return wait("RecoveryBlocked", message, RETRY_MS.pod, operation);
}

/**
 * Makes a recovery restore the backup of the survivor's volume, which includes the rest of its log. The backup of the
 * running member remains the source if the volume's is no newer, for example because the log is damaged.
 */
export function useSurvivorVolume(observation: Observation): Decision | undefined {
  const { recovery, cluster, seedRestore } = observation;
  if (!recovery || seedRestore?.job.kind !== "Missing") return undefined;
  const isSurvivor = ({ ordinal }: { readonly ordinal: number }) => podName(cluster.name, ordinal) === recovery.member;
  const backup = recovery.volumes?.find(isSurvivor)?.backup;
  if (backup?.state !== "Verified" || backup.isSource === true) return undefined;
  if (backup.raftIndex <= (recovery.backups.find(isSurvivor)?.raftIndex ?? 0)) return undefined;
  const message = `restoring EtcdBackup ${backup.name}, which includes the rest of the log of ${recovery.member}`;
  const bootstrapping = operationFor(observation, "Bootstrap", podName(cluster.name, 0));
  return act({ kind: "UseSurvivorVolume", ordinal: backup.ordinal }, "Recovering", message, bootstrapping);
}
