import { databaseBytes, type SnapshotSizes } from "../../types/backup/snapshot-sizes.ts";
import { RESTORE_COPIES, restoreSpaceBytes } from "../../types/restore/restore-space.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import { fetchSpace, spaceProblem } from "../backup/job-space.ts";
import { sizeText } from "../cluster/space/member-space.ts";
import type { RestoreObservation, RestoreStep } from "./restore-progress.ts";

/** Fails a restore whose Job cannot hold the snapshot. Call it before a cluster is created or stopped. */
export function checkJobFits(
  { store, cluster, restore }: RestoreObservation,
  purpose: "check" | "restore",
  sizes: SnapshotSizes,
): RestoreStep | undefined {
  const target = cluster ?? { spec: restore.spec.template };
  const problem = store && spaceProblem(store, fetchSpace(store, purpose, sizes, target));
  return problem && refuse(problem);
}

/**
 * Fails a restore whose new cluster would have too small a volume. A volume may be larger than requested, so a near
 * miss is left to the Job, which measures the free space.
 */
export function checkTemplateFits({ restore }: RestoreObservation, sizes: SnapshotSizes): RestoreStep | undefined {
  const { size } = restore.spec.template.storage;
  const bytes = databaseBytes(sizes);
  if (RESTORE_COPIES * bytes <= (quantityValue(size) ?? Infinity)) return undefined;
  const message = `the restore needs ${sizeText(restoreSpaceBytes(bytes))} free on the first member's volume, but spec.template.storage.size is ${String(size)}: choose a larger size`;
  return refuse({ reason: "NoSpace", message });
}

function refuse({ reason, message }: JobProblem): RestoreStep {
  return { kind: "Fail", reason, message: `${message}, then create another EtcdRestore. Nothing was changed` };
}
