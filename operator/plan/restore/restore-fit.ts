import type { SnapshotSizes } from "../../types/backup/snapshot-sizes.ts";
import type { JobProblem } from "../backup/job-outcome.ts";
import { fetchSpace, spaceProblem } from "../backup/job-space.ts";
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

/** Fails a restore whose result the members could not open. Call it before a cluster is created or stopped. */
export function checkImage({ imageProblem }: RestoreObservation): RestoreStep | undefined {
  return imageProblem && refuse(imageProblem);
}

function refuse({ reason, message }: JobProblem): RestoreStep {
  return { kind: "Fail", reason, message: `${message}, then create another EtcdRestore. Nothing was changed` };
}
