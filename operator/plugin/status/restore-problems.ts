import { findCondition } from "../../types/condition.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { restoreObstacle } from "../restore-progress.ts";
import { kubectl, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";

/** How long a failed restore is reported if the cluster has kept its data. */
const REPORTED_FOR_MS = 86_400_000;

const createdMs = (object: Pick<EtcdRestore, "metadata">): number =>
  Date.parse(object.metadata.creationTimestamp ?? "");

/** Reports the cluster's newest EtcdRestore if that has failed or is held up. */
export function restoreProblems(target: Target, restores: readonly EtcdRestore[], nowMs: number): readonly Problem[] {
  const { metadata, status } = target.cluster;
  const [restore] = restores
    .filter((candidate) => candidate.status?.clusterUID === metadata.uid || candidate.spec.inPlace)
    .filter((candidate) => (candidate.status?.clusterUID ?? metadata.uid) === metadata.uid)
    .toSorted((a, b) => createdMs(b) - createdMs(a));
  if (!restore) return [];
  const { name } = restore.metadata;
  const about = { subject: `etcdrestore/${name}`, command: kubectl(target, `describe etcdrestore ${name}`) };
  const failed = findCondition(restore.status?.conditions, "Failed");
  if (failed?.status !== "True") {
    const obstacle = restoreObstacle(restore);
    const message = `EtcdRestore ${name}: ${obstacle ?? ""}`;
    return obstacle === undefined ? [] : [{ severity: "Warning", reason: "RestoreBlocked", message, ...about }];
  }
  const hasData = status?.clusterID !== undefined;
  if (hasData && nowMs - Date.parse(failed.lastTransitionTime) > REPORTED_FOR_MS) return [];
  const message = `EtcdRestore ${name} has failed: ${failed.message}`;
  return [{ severity: hasData ? "Warning" : "Critical", reason: "RestoreFailed", message, ...about }];
}
