import type { SeedRestore, Replacement } from "../../../operator/plan/cluster/observation.ts";
import { LONG_AGO_MS, type ModelJob, NOW_MS, type World } from "./world.ts";

/** How far the first volume is with the backup, as long as a restore in place has not led to a cluster. */
export function observedFilling({ latched, job }: World): SeedRestore | undefined {
  if (!latched.restoring || latched.clusterId) return undefined;
  return { store: "s", hasStore: true, job: outcomeOf(job, latched.life) };
}

/** Whether a restore in place is asked for, or under way. */
export function observedReplacement({ latched, restore, recovery }: World): Replacement | undefined {
  const isRequested = restore?.isGivenUp === false && restore.life !== latched.life;
  if (!latched.restoring) return isRequested ? { isRequested } : undefined;
  // A later one is asked for only when this one is given up.
  const isAbandoned = recovery ? !recovery.isCurrent : restore?.isGivenUp !== false || restore.life !== latched.life;
  return { isRequested, begun: { isAbandoned, canRollBack: latched.restoring.formerLife !== undefined } };
}

function outcomeOf(job: ModelJob | undefined, life: number): SeedRestore["job"] {
  if (job && job.life !== life) return { kind: "Succeeded", result: undefined };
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
