import { isFault } from "../../../kube/kube-error.ts";
import { backupKind } from "../../../kube/kvorum-kinds.ts";
import type { RequestedBackup } from "../../../resources/backup/requested-backup.ts";
import { inheritedFrom } from "../../../resources/inherited-metadata.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { createObject } from "../../write-object.ts";
import { StepError } from "./step-error.ts";

/** Creates an EtcdBackup of the cluster, unless it exists. */
export async function requestBackup(
  { client, informers }: ControllerDependencies,
  cluster: EtcdCluster,
  desired: RequestedBackup | undefined,
): Promise<void> {
  if (!desired) throw new StepError("cannot take the backup: the spec has no storeRef");
  try {
    informers.backups.remember(await createObject({ client }, backupKind, desired, inheritedFrom(cluster.spec)));
  } catch (error) {
    // The backup may already exist, from an attempt before a crash.
    if (!isFault(error, "AlreadyExists")) throw error;
  }
}
