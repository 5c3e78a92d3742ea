import type { ClusterReason } from "../../../types/cluster/condition-reason.ts";
import type { Decision } from "../decision.ts";
import type { Observation, Pod } from "../observation.ts";
import { RETRY_MS, act, operationFor, wait } from "../make-decision.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import type { Replacement } from "./replacement.ts";
import { isLeftBehind } from "../lifecycle/node-obstacles.ts";
import { revocablePod, seedingOperation } from "./seed.ts";

/** How long a rollback waits for the restore Job to be deleted. That never finishes if the Job's node is dead. */
const JOB_DELETION_LIMIT_MS = 60_000;

const ROLLBACKS = {
  Restore: {
    reason: "RestoreFailed",
    message: "the restore was aborted, and the cluster resumes with its previous data",
  },
  Recovery: {
    reason: "Recovering",
    message: "the recovery was canceled, and the cluster resumes with its previous data",
  },
  Failover: { reason: "Recovering", message: "the failover was canceled, and the site resumes as the standby" },
} as const;

/**
 * Rolls back to the former data, which the restore left unchanged. The files written beside that data are removed once
 * its member serves again.
 *
 * The rollback does not wait for a terminating pod whose node may be dead. If that pod still runs, it is
 * either a former member, or a seed that has no permit and therefore cannot serve.
 */
export function rollBack(observation: Observation, { cause, permit, snapshots }: Replacement): Decision {
  const { seedRestore, pods, statefulSet, cluster } = observation;
  const { reason, message } = ROLLBACKS[cause];
  const seedPod = permit && revocablePod(observation);
  if (seedPod) return revokePermit(observation, seedPod, reason);
  const resuming = operationFor(observation, "Resume", cluster.name);
  if (seedRestore && seedRestore.job.kind !== "Missing" && seedRestore.job.kind !== "Terminating")
    return act({ kind: "DeleteRestoreJob" }, reason, message, resuming);
  // The member's start would fail this backup, and a repeated request would find that failure.
  const { name } = snapshots.find(({ fromVolume, state }) => fromVolume && state === "Pending") ?? {};
  const deleting = name === undefined ? undefined : act({ kind: "DeleteBackup", name }, reason, message, resuming);
  if (deleting && unlessBackingOff(observation, deleting)) return deleting;
  if ((statefulSet?.replicas ?? 0) > 0)
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, reason, message, resuming);
  const isJobStopping =
    seedRestore?.job.kind === "Terminating" && observation.nowMs - resuming.startedMs < JOB_DELETION_LIMIT_MS;
  if (isJobStopping || pods.some((pod) => !isLeftBehind(pod)))
    return wait(reason, `${message} once its last pod has stopped`, RETRY_MS.pod, resuming);
  return act({ kind: "AbandonReplacement" }, reason, message, resuming);
}

/**
 * Takes back the seed's permit. It may be on its way, but it is valid for one pod only. So if a new pod still waits on an
 * empty volume, no cluster has started there, or its data is gone.
 */
function revokePermit(observation: Observation, { name, uid, terminating }: Pod, reason: ClusterReason): Decision {
  const message = `the request has ended: revoking the permit of ${name}`;
  const operation = seedingOperation(observation);
  if (uid !== observation.seeding?.permit?.podUid) return act({ kind: "ForgetSeed" }, reason, message, operation);
  if (terminating) return wait(reason, message, RETRY_MS.pod, operation);
  return act({ kind: "DeletePod", name, uid }, reason, message, operation);
}
