import { isStored, type SnapshotVerdict } from "../../../types/backup/snapshot-verdict.ts";
import type { Observation } from "../observation.ts";
import type { SavedData } from "../seeding/replacement.ts";

/** A copy ranks lower if its backup is partial, and lowest if the backup could read no data. */
const RANKS: Readonly<Partial<Record<SnapshotVerdict, number>>> = { Partial: 1, Unreadable: 2, Empty: 2 };

/** Sorts kept copies by the state of their last backup, and then by its revision. The best copy comes first. */
export function rankCopies<T extends { readonly ordinal: number }>(
  observation: Observation,
  copies: readonly T[],
): T[] {
  const rank = ({ ordinal }: T): number => RANKS[backupOf(observation, ordinal)?.state ?? "Pending"] ?? 0;
  const revision = ({ ordinal }: T): number => backupOf(observation, ordinal)?.revision ?? 0;
  return copies.toSorted((a, b) => rank(a) - rank(b) || revision(b) - revision(a));
}

/** Returns a remark in parentheses on what the last backup of a copy has found, or "" if there is none. */
export function copyRemark(observation: Observation, ordinal: number): string {
  const backup = backupOf(observation, ordinal);
  if (backup?.state === "Unreadable") return ` (EtcdBackup ${backup.name} could not read it)`;
  if (!backup || !isStored(backup.state)) return "";
  const part = backup.state === "Whole" ? "its data" : "part of its data";
  return ` (EtcdBackup ${backup.name} has ${part}, up to revision ${String(backup.revision)})`;
}

/** Names the backup with the latest data, if a restore of the newest backup would pass over it. */
export function replacedDataAdvice({ savedData, cluster }: Observation): string | undefined {
  const { name, revision } = savedData?.replaced ?? {};
  const command = `"kubectl kvorum restore ${cluster.name} --in-place --backup ${name ?? ""}"`;
  return (
    name && `EtcdBackup ${name} has the replaced data up to revision ${String(revision)}: to restore it, run ${command}`
  );
}

function backupOf({ savedData }: Observation, ordinal: number): SavedData["volumes"][number] | undefined {
  return savedData?.volumes.find((backup) => backup.ordinal === ordinal);
}
