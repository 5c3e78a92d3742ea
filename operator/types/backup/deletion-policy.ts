import { ANNOTATIONS, LABELS } from "../names.ts";
import type { EtcdBackup, EtcdBackupSpec } from "./etcd-backup.ts";

type DeletionPolicy = EtcdBackupSpec["deletionPolicy"];

/** The annotation that distinguishes a `Delete` that a person or the retention has chosen from one that a schedule wrote. */
export const EXACT_POLICY = { [ANNOTATIONS.exactPolicy]: "true" } as const;

/** Returns the policy that applies to a backup. A stored one may have `Delete` from its schedule, which stands for `Expire`. */
export function deletionPolicyOf(backup: EtcdBackup): DeletionPolicy {
  const { deletionPolicy } = backup.spec;
  return deletionPolicy === "Delete" && !hasExactPolicy(backup) ? "Expire" : deletionPolicy;
}

/** Checks whether `spec.deletionPolicy` can be taken as it is. */
export function hasExactPolicy({ metadata: { labels, annotations } }: EtcdBackup): boolean {
  return labels?.[LABELS.schedule] === undefined || annotations?.[ANNOTATIONS.exactPolicy] !== undefined;
}
