import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import { isTrue, type Condition, type ConditionUpdate } from "../../../types/condition.ts";
import type { Observation } from "../observation.ts";
import { canStillGrow } from "./auto-grow.ts";
import { LOW_SPACE_SHARE, percentText, shareInUse, sizedVoters, sizeText, type SizedVoter } from "./member-space.ts";

/**
 * Once True, the SpaceLow condition stays True until the usage drops below this share of the quota, so that it does not
 * flap.
 */
const CLEAR_SHARE = 0.75;
/** An expansion that has not finished when the usage reaches this share needs attention. */
const OVERDUE_SHARE = 0.9;
/** Old revisions count as a cause of low space if they exceed this share of the stored revisions. */
const HISTORY_SHARE = 0.2;

type Update = ConditionUpdate<"SpaceLow"> & { readonly reason: ClusterReason };

/**
 * Computes the SpaceLow condition. Returns an empty list while no member reports its size, so that the previous
 * condition is kept.
 */
export function spaceCondition(
  observation: Observation,
  previousConditions: readonly Condition[] | undefined,
): readonly Update[] {
  const type = "SpaceLow";
  const [fullest] = sizedVoters(observation).toSorted((a, b) => shareInUse(b) - shareInUse(a));
  if (!fullest) return [];
  const quota = `its quota of ${sizeText(fullest.dbSizeQuota)}`;
  if (shareInUse(fullest) < (isTrue(previousConditions, type) ? CLEAR_SHARE : LOW_SPACE_SHARE))
    return [{ type, status: "False", reason: "EnoughSpace", message: `the database uses less than 80% of ${quota}` }];
  const state = `the database uses ${percentText(shareInUse(fullest))} of ${quota}`;
  const history = historyAdvice(observation, fullest);
  const canGrow = canStillGrow(observation);
  if (canGrow && !observation.cluster.paused && shareInUse(fullest) < OVERDUE_SHARE) {
    const message = `${state}; spec.storage.autoGrow expands the volumes and then the quota`;
    return [{ type, status: "True", reason: "VolumesGrowing", message: history ? `${message}. ${history}` : message }];
  }
  const remedy = growthAdvice(observation, canGrow);
  const advice = history ? `${history}. For more space, ${remedy}` : `Delete keys and compact, or ${remedy}`;
  const message = `${state}, and the cluster rejects writes at 100%. ${advice}`;
  return [{ type, status: "True", reason: "QuotaAlmostReached", message }];
}

function growthAdvice({ cluster }: Observation, canGrow: boolean): string {
  if (cluster.autoGrowLimit === undefined)
    return "set spec.storage.autoGrow.limit, or increase spec.storage.size and spec.server.quotaBackendBytes";
  if (!canGrow) return "increase spec.storage.autoGrow.limit";
  return cluster.paused
    ? "unset spec.paused"
    : "check the PVCs' events and the Progressing condition, because the growth has not finished";
}

/**
 * Suggests discarding old revisions if they are a cause of low space. If the member does not report its revision count,
 * old revisions are assumed to be the cause unless auto-compaction is enabled.
 */
function historyAdvice({ cluster }: Observation, { space }: SizedVoter): string | undefined {
  const compacts = cluster.hasAutoCompaction === true;
  const isCausedByHistory = space ? space.oldRevisions > HISTORY_SHARE * (space.keys + space.oldRevisions) : !compacts;
  if (!isCausedByHistory) return undefined;
  return compacts
    ? "To keep fewer old revisions, shorten spec.server.autoCompaction.retention"
    : "To discard old revisions, set spec.server.autoCompaction, such as {retention: 1h}";
}
