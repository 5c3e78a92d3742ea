import { observedRecovery } from "./recovery-model.ts";
import type { SeedRestore } from "#/operator/plan/cluster/observation.ts";
import { LONG_AGO_MS, type ModelJob, NOW_MS, type World } from "./world.ts";

/**
 * Returns the progress of restoring the backup into the volume of the seed, which is the first member. Returns
 * undefined unless an in-place restore is in progress and has not produced a cluster yet.
 */
export function observedSeedRestore({ recorded, job }: World): SeedRestore | undefined {
  if (!recorded.restoring || recorded.hasClusterId) return undefined;
  return { store: "s", hasStore: true, job: jobOutcome(job, recorded.incarnation) };
}

/** Returns the replacement in progress and the requested restore. The controllers' simulation has the restores that save data. */
export function observedReplacement({
  recorded,
  restore,
  recovery,
  slots,
}: World): Pick<Observation, "replacement" | "restoreRequest"> {
  const isRequested = restore?.isAbandoned === false && restore.incarnation !== recorded.incarnation;
  const request = isRequested && { restoreRequest: { discardsData: true, snapshots: [] } };
  const permit = recorded.seed && !recorded.hasClusterId && { permit: recorded.seed };
  if (!recorded.restoring) return { ...request, ...(permit && { seeding: { phase: "Stop", ...permit } }) };
  const { formerIncarnation, isChosen } = recorded.restoring;
  // A later restore is requested only after this one has been abandoned.
  const isAbandoned = recovery
    ? !recovery.isCurrent
    : restore?.isAbandoned !== false || restore.incarnation !== recorded.incarnation;
  const replacement = {
    cause: recovery ? "Recovery" : "Restore",
    isAbandoned,
    request: { id: "r", startedAt: new Date(NOW_MS).toISOString() },
    source: "Snapshot",
    phase: "Stop",
    ...permit,
    ...(formerIncarnation !== undefined &&
      !recorded.hasClusterId && { wayBack: { clusterID: `c${formerIncarnation}` } }),
    ...(isChosen && { ordinal: 0 }),
    // The model does not store the rows. A volume of the new incarnation has none.
    volumes: slots.flatMap(({ claim }, ordinal) => {
      if (!claim || claim.disk.incarnation === recorded.incarnation) return [];
      const isUnread = ![undefined, "Unwanted"].includes(recovery?.volumes[ordinal]);
      return { ordinal, uid: claim.uid, verdict: isUnread ? "Unknown" : "Released" };
    }),
    snapshots: recovery ? observedRecovery(recovery).snapshots : [],
  };
  return { ...request, replacement, seeding: replacement };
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
        isTerminal: true,
        reason: "StoreUnreachable",
        message: "the store does not answer",
      };
    }
  }
}
