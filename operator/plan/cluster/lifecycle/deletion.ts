import { must } from "../../../../server/lib/base/assert.ts";
import { act, operationFor } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { finalBackup } from "./final-backup.ts";
import type { Deletion, Observation } from "../observation.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { isRunningOrphan } from "../storage/replace-stateful-set.ts";
import { keptCopies } from "../storage/kept-copies.ts";

/**
 * Plans the deletion of an EtcdCluster, and of its claims if the deletion policy requires that. A broken cluster never
 * blocks its own deletion: if the final backup fails, the claims are kept and the finalizer is removed.
 */
export function planDeletion(observation: Observation, noDataMessage: string | undefined): Decision {
  const request = must(observation.cluster.deletion);
  if (request.isOrphaning === true)
    return removeFinalizer(
      observation,
      "Deleting",
      "nothing is deleted: the EtcdCluster was deleted with --cascade=orphan",
    );
  const orphan = unlessBackingOff(observation, stopOrphan(observation));
  if (orphan) return orphan;
  // The deletion policy does not apply to a cluster that has no data.
  if (noDataMessage !== undefined) return removeFinalizer(observation, "Deleting", noDataMessage);
  switch (request.policy) {
    case "Retain":
      return removeFinalizer(observation, "Deleting", "keeping the PVCs: deletionPolicy is Retain");
    case "Delete":
      return deleteClaims(observation);
    case "SnapshotThenDelete":
      return backUpThenDeleteClaims(observation, request);
  }
}

/**
 * Deletes a pod that no StatefulSet owns. The garbage collector would miss a pod whose StatefulSet was being replaced.
 */
function stopOrphan(observation: Observation): Decision | undefined {
  const pod = observation.pods.find(isRunningOrphan);
  const deleting = operationFor(observation, "Delete", observation.cluster.name);
  return pod && act({ kind: "DeletePod", name: pod.name, uid: pod.uid }, "Deleting", "stopping the pods", deleting);
}

function backUpThenDeleteClaims(observation: Observation, request: Deletion): Decision {
  const progress = finalBackup(observation, request);
  switch (progress.kind) {
    case "InProgress":
      return progress.decision;
    case "Done":
      return deleteClaims(observation);
    case "Failed": {
      const advice = "the PVCs are kept; delete them manually if you do not need their data";
      return removeFinalizer(
        observation,
        "FinalBackupFailed",
        `the final backup failed (${progress.cause}): ${advice}`,
      );
    }
  }
}

/**
 * Deletes the claims. The StatefulSet is scaled to zero first, because it would re-create them. The deletion does not
 * wait for stuck pods, because each claim disappears with its pod.
 */
function deleteClaims(observation: Observation): Decision {
  const { cluster, statefulSet, claims } = observation;
  const deleting = operationFor(observation, "Delete", cluster.name);
  if (statefulSet && statefulSet.replicas > 0) {
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "Deleting", "stopping the pods", deleting);
  }
  // The final backup does not have the writes of a kept copy.
  const kept = cluster.deletion?.policy === "Delete" ? [] : keptCopies(observation);
  const claim = claims.find((other) => other.isOwned && !other.terminating && !kept.includes(other));
  const exception = kept.length > 0 ? ", except for the kept copies" : "";
  if (!claim) return removeFinalizer(observation, "Deleting", `the PVCs are deleted${exception}`);
  const message = `deleting the PVCs: deletionPolicy is ${cluster.deletion?.policy ?? "Delete"}`;
  return act({ kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid }, "Deleting", message, deleting);
}

function removeFinalizer(
  observation: Observation,
  reason: "Deleting" | "FinalBackupFailed",
  message: string,
): Decision {
  return act(
    { kind: "RemoveFinalizer" },
    reason,
    message,
    operationFor(observation, "Delete", observation.cluster.name),
  );
}
