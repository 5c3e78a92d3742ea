import { claimName, podName } from "../../../types/names.ts";
import { RETRY_MS, act, operation, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { restoreSeedVolume } from "./restore-seed-volume.ts";
import { claimAt, hasFreshVolume, podAt } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { hasQuorum, serves } from "../quorum.ts";

/**
 * Plans a restore in place, which replaces the data of an existing cluster.
 *
 * All pods stop first, so that two clusters never serve under one name. A Job writes the restored data beside the first
 * member's former data, and that member bootstraps a one-member cluster from it. Nothing is lost until the member gets
 * its permit, so a restore that fails before then rolls back to the former cluster.
 *
 * `course` plans the ordinary lifecycle. While claims of the former cluster remain, it is called with a desired size of
 * one member.
 */
export function replaceData(
  observation: Observation,
  course: (observation: Observation) => Decision,
): Decision | undefined {
  const { replacement, latched } = observation;
  if (!replacement) return undefined;
  if (begins(observation)) {
    const message = "an EtcdRestore is replacing the cluster's data: stopping the pods first";
    return act({ kind: "BeginReplacement" }, "RestoringVolume", message, replacing(observation));
  }
  if (!replacement.begun) return undefined;
  if (latched.clusterId !== undefined) return clearAway(observation, course);
  if (replacement.begun.isGivenUp && isReturnable(observation)) return giveBack(observation);
  const isFounded = observation.pods.some(({ isFormer, process }) => isFormer !== true && process.kind === "Running");
  if (isFounded) return course(alone(observation));
  return restoreSeedVolume(observation) ?? stopFormer(observation) ?? course(alone(observation));
}

/** A restore that cannot go back goes on: only another one can take its place, once nobody waits for it. */
function begins(observation: Observation): boolean {
  const { replacement, latched, cluster } = observation;
  if (replacement?.isAsked !== true || cluster.wanted === 0) return false;
  if (!replacement.begun && replacement.isOfSurvivor && serves(observation)) return false;
  if (!replacement.begun) return latched.clusterId !== undefined;
  if (!replacement.begun.isGivenUp) return false;
  return latched.clusterId === undefined ? !isReturnable(observation) : isLost(observation);
}

/** Whether the former data are in their place, all of them: the permit of the restored ones has not been given. */
function isReturnable({ replacement, latched }: Observation): boolean {
  return replacement?.begun?.hasWayBack === true && !latched.seed;
}

/** Whether the restored data are gone, while those who could have had copies of them were still to join. */
function isLost(observation: Observation): boolean {
  const pod = podAt(observation, 0);
  return claimAt(observation, 0)?.isFilled !== true || (pod !== undefined && hasFreshVolume(pod));
}

/** The volumes are as they were: what was made beside the data goes when the member serves that has them. */
function giveBack(observation: Observation): Decision {
  const { filling, pods, statefulSet, cluster } = observation;
  const back = "the restore was aborted, and the cluster resumes with its previous data";
  const resuming = operation(observation, "Resume", cluster.name);
  if (filling && filling.job.kind !== "Missing" && filling.job.kind !== "Terminating")
    return act({ kind: "DeleteRestoreJob" }, "RestoreFailed", back, resuming);
  if ((statefulSet?.replicas ?? 0) > 0)
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoreFailed", back, resuming);
  if (pods.length > 0 || filling?.job.kind === "Terminating")
    return wait("RestoreFailed", `${back} once its last pod has stopped`, RETRY_MS.pod, resuming);
  return act({ kind: "AbandonReplacement" }, "RestoreFailed", back, resuming);
}

/** Whoever was started for the former data is not to serve them under this name. */
function stopFormer(observation: Observation): Decision | undefined {
  const former = observation.pods.filter(({ isFormer }) => isFormer === true).map(({ name }) => name);
  if (former.length === 0) return undefined;
  const message = `stopping the pods that run with the previous data: ${former.join(", ")}`;
  return (observation.statefulSet?.replicas ?? 0) > 0
    ? act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoringVolume", message, replacing(observation))
    : wait("RestoringVolume", message, RETRY_MS.pod, replacing(observation));
}

/** The former claims go once the new data serve, and before there are pods that could mount them. */
function clearAway(observation: Observation, course: (observation: Observation) => Decision): Decision {
  const left = observation.claims.filter(({ ordinal }) => ordinal > 0);
  if (!hasQuorum(observation)) return course(alone(observation));
  if (left.length === 0)
    return act(
      { kind: "EndReplacement" },
      "RestoringVolume",
      "the cluster is serving the restored data",
      replacing(observation),
    );
  const decision = course({ ...alone(observation), claims: observation.claims });
  if (decision.step.kind !== "None") return decision;
  const names = left.map(({ ordinal }) => claimName(observation.cluster.name, ordinal)).join(", ");
  const message = `the cluster is serving the restored data; waiting for the deletion of the old PVCs: ${names}`;
  return wait("RestoringVolume", message, RETRY_MS.pod, replacing(observation));
}

/** A cluster that has, and is to have, its first member alone. */
function alone(observation: Observation): Observation {
  const { cluster, claims } = observation;
  return {
    ...observation,
    cluster: { ...cluster, wanted: 1 },
    claims: claims.filter(({ ordinal }) => ordinal === 0),
  };
}

function replacing(observation: Observation): ReturnType<typeof operation> {
  return operation(observation, "Bootstrap", podName(observation.cluster.name, 0));
}
