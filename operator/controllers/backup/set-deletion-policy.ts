import { deleteObject } from "../../kube/delete-object.ts";
import { backupKind } from "../../kube/kvorum-kinds.ts";
import { deletionPolicyOf, EXACT_POLICY } from "../../types/backup/deletion-policy.ts";
import type { EtcdBackup, EtcdBackupSpec } from "../../types/backup/etcd-backup.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";

/** Sets a backup's `deletionPolicy`, on condition that the object is unchanged, and returns the result. */
export async function setDeletionPolicy(
  { client, informers }: Pick<ControllerDependencies, "client" | "informers">,
  { metadata: { name, namespace, resourceVersion } }: EtcdBackup,
  deletionPolicy: EtcdBackupSpec["deletionPolicy"],
): Promise<EtcdBackup> {
  const patch = { metadata: { resourceVersion, annotations: EXACT_POLICY }, spec: { deletionPolicy } };
  const patched = await client.mergePatch(backupKind, { namespace, name }, patch);
  informers.backups.remember(patched);
  return patched;
}

/** Deletes an EtcdBackup together with its snapshot, whatever its `deletionPolicy` is. */
export async function deleteWithSnapshot(
  dependencies: Pick<ControllerDependencies, "client" | "informers">,
  backup: EtcdBackup,
): Promise<void> {
  if (deletionPolicyOf(backup) !== "Delete") await setDeletionPolicy(dependencies, backup, "Delete");
  await deleteObject(dependencies.client, backupKind, backup, "same-object");
}
