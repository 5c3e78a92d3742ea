import type { SeedRestore, Replacement } from "../../../operator/plan/cluster/observation.ts";
import { LONG_AGO_MS, type ModelJob, NOW_MS, type World } from "./world.ts";

/** How far the first volume is with the backup, as long as a restore in place has not led to a cluster. */
export function observedSeedRestore({ recorded, job }: World): SeedRestore | undefined {
  if (!recorded.restoring || recorded.clusterId) return undefined;
  return { store: "s", hasStore: true, job: jobOutcome(job, recorded.incarnation) };
}

/** Whether a restore in place is asked for, or under way. */
export function observedReplacement({ recorded, restore, recovery }: World): Replacement | undefined {
  const isRequested = restore?.isAbandoned === false && restore.incarnation !== recorded.incarnation;
  if (!recorded.restoring) return isRequested ? { isRequested } : undefined;
  // A later one is asked for only when this one is given up.
  const isAbandoned = recovery
    ? !recovery.isCurrent
    : restore?.isAbandoned !== false || restore.incarnation !== recorded.incarnation;
  return { isRequested, begun: { isAbandoned, canRollBack: recorded.restoring.formerIncarnation !== undefined } };
}

function jobOutcome(job: ModelJob | undefined, incarnation: number): SeedRestore["job"] {
  if (job && job.incarnation !== incarnation) return { kind: "Succeeded", result: undefined };
  switch (job?.state) {
    case undefined:
      return { kind: "Missing" };
    case "Running":
      return { kind: "Running" };
    case "Done":
      return { kind: "Succeeded", result: { ok: true, command: "restore-fetch", outcome: "Owned" } };
    case "Failed":
    case "FailedLongAgo": {
      const endedMs = job.state === "Failed" ? NOW_MS : LONG_AGO_MS;
      return {
        kind: "Failed",
        endedMs,
        isOver: true,
        reason: "StoreUnreachable",
        message: "the store does not answer",
      };
    }
  }
}
