import { LABELS, survivorBackupName } from "../names.ts";
import type { EtcdBackup } from "./etcd-backup.ts";

/**
 * Checks whether a backup has data that a restore, a recovery or a rejoin replaces. Such a backup is recent, but it is
 * restored only by name. A recovery's backup may lack the label. A failover's first backup has the same kind of name,
 * but names no member.
 */
export function hasReplacedData({ metadata: { name, labels }, spec }: EtcdBackup): boolean {
  if (labels?.[LABELS.replacedData] === "true") return true;
  return spec.member !== undefined && parseRecoveryBackupName(spec.clusterRef.name, name) !== undefined;
}

/** Parses a name from `survivorBackupName`. Returns undefined for any other name. */
export function parseRecoveryBackupName(
  cluster: string,
  name: string,
): { readonly recoveryId: string; readonly ordinal: number } | undefined {
  const [, recoveryId = "", volume, digits] = /-([0-9a-f]{8})-(v?)(\d+)$/.exec(name) ?? [];
  const ordinal = Number(digits);
  return name === survivorBackupName(cluster, recoveryId, ordinal, volume === "v")
    ? { recoveryId, ordinal }
    : undefined;
}
