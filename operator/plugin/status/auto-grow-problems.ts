import { claimKind, storageClassKind } from "../../kube/kinds.ts";
import { renewsVolumes } from "../../resources/storage/volume-size.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { LABELS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import type { Session } from "../session.ts";
import { editCluster, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";
import { ignoreForbidden } from "./stale-status.ts";

/**
 * Returns the StorageClasses of the cluster's volumes that cannot expand them, if `autoGrow` will need that. The
 * operator may not read StorageClasses, so it finds out only when the database is almost full.
 */
export async function readFixedClasses(session: Session, cluster: EtcdCluster): Promise<readonly string[]> {
  if (!willExpand(cluster)) return [];
  const claims = await session.list(claimKind, { [LABELS.clusterUid]: cluster.metadata.uid }).catch(ignoreForbidden);
  const classes = await session.client.list(storageClassKind, {}).catch(ignoreForbidden);
  if (!claims || !classes) return [];
  const bound = claims.filter(({ status }) => status?.phase === "Bound");
  return [...new Set(bound.map(({ spec }) => spec?.storageClassName ?? ""))].filter(
    (name) => !classes.items.some((item) => item.metadata.name === name && item.allowVolumeExpansion === true),
  );
}

/** Reports that `autoGrow` cannot work. An empty name stands for volumes without a StorageClass. */
export function autoGrowProblems(target: Target, fixedClasses: readonly string[]): readonly Problem[] {
  if (fixedClasses.length === 0) return [];
  const causes = fixedClasses.map((name) =>
    name === "" ? "a volume has no StorageClass" : `the StorageClass ${name} does not allow expansion`,
  );
  return [
    {
      severity: "Warning",
      reason: "CannotAutoGrow",
      message: `spec.storage.autoGrow will fail, because ${causes.join(", and ")}`,
      remedy: "Set spec.storage.renewal to Automatic, or allowVolumeExpansion in the class.",
      command: editCluster(target),
    },
  ];
}

const bytes = (size: string | number = 0): number => quantityValue(size) ?? 0;

/** Once an expansion is due, the operator reports its refusal itself. */
function willExpand(cluster: EtcdCluster): boolean {
  const { volumeSize, autoGrowSize } = cluster.status ?? {};
  const hasRoom = bytes(cluster.spec.storage.autoGrow?.limit) > bytes(volumeSize);
  return hasRoom && bytes(autoGrowSize) <= bytes(volumeSize) && !renewsVolumes(cluster);
}
