import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { EVENT_REASONS } from "../../../types/event-reason.ts";
import { incompleteArchiveText, type TailArchive } from "../../../types/restore/archive-tail.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { recordedArchives } from "../observe/observe-archive-tail.ts";
import { recordStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";

/** Writes one archive's record to `status.archiveTail`, and warns if the archive stays incomplete. */
export async function recordArchiveTail(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  archive: TailArchive,
): Promise<void> {
  const { restoreUID, formerClusterID: clusterID } = cluster.status?.restoring ?? {};
  if (restoreUID === undefined || clusterID === undefined) throw new StepError("no in-place restore is in progress");
  const archives = [...recordedArchives(cluster).filter(({ store }) => store !== archive.store), archive];
  await recordStatus(dependencies, cluster, { archiveTail: { restoreUID, clusterID, archives } });
  if (archive.outcome === undefined || archive.outcome === "Complete") return;
  const [reason, note] = ["ArchiveIncomplete", incompleteArchiveText(archive)] as const;
  dependencies.events.emit({ regarding: cluster, type: EVENT_REASONS[reason].type, reason, action: "Restore", note });
}
