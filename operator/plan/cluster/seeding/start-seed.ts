import { RETRY_MS, act, wait, adviseStart } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { unhealthyPodMessage, podAt, claimAt } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { prepareSeed, reportFailingSeed } from "../partner/promote-volume.ts";
import { restartOutdated } from "../lifecycle/restart-outdated.ts";
import type { GrantSeed } from "../step.ts";
import { REVISION_BUMP } from "../../../types/restore/restored-marker.ts";
import { seedingOperation, seedOrdinal } from "./seed.ts";

/**
 * Starts the seed's pod, and gives it a permit, which is the operator's signed permission to start a member on a volume.
 *
 * Two seeds would form two clusters. Three rules prevent that:
 * - Only one ordinal gets the bootstrap permit.
 * - The permit is recorded in the status before it is sent.
 * - No other volume gets the permit once the first volume may have used it.
 */
export function startSeed(observation: Observation, mode: GrantSeed["mode"]): Decision {
  const { cluster, statefulSet, replacement } = observation;
  const bootstrapping = seedingOperation(observation);
  // The pods below the seed's ordinal run too, and wait.
  const replicas = replacement ? seedOrdinal(observation) + 1 : Math.max(cluster.desired, 1);
  if ((statefulSet?.replicas ?? 0) < replicas) {
    const message = `scaling the StatefulSet to ${String(replicas)} replicas`;
    return act({ kind: "ScaleStatefulSet", replicas }, "Bootstrapping", message, bootstrapping);
  }
  return (
    restartOutdated(observation, bootstrapping) ?? blockOnEarlierCluster(observation) ?? permitSeed(observation, mode)
  );
}

/** Blocks the bootstrap if the status has no cluster ID, but a volume shows that a cluster existed. */
function blockOnEarlierCluster(observation: Observation): Decision | undefined {
  const usedPod = observation.pods.find(({ ordinal, process }) => {
    const isUsed =
      process.kind === "Waiting" ? USED_VOLUME_STATES.includes(process.volume) : process.kind === "Starting";
    return ordinal !== seedOrdinal(observation) && isUsed;
  });
  return (
    usedPod &&
    reportInterruptedBootstrap(
      observation,
      `${unhealthyPodMessage(observation, usedPod.ordinal)}: the volume was used by an earlier cluster`,
    )
  );
}

const USED_VOLUME_STATES: readonly string[] = ["Granted", "Owned", "Lost"];

function permitSeed(observation: Observation, mode: GrantSeed["mode"]): Decision {
  const { permit } = observation.seeding ?? {};
  const bootstrapping = seedingOperation(observation);
  const pod = podAt(observation, seedOrdinal(observation));
  const process = pod?.process;
  if (!pod || !process || pod.terminating || process.kind === "Unreachable") return waitForSeed(observation);
  if (process.kind === "Waiting" && process.volume !== "Owned")
    return prepareSeed(observation, pod) ?? grantPermitIfSafe(observation, pod, process.volume, mode);
  if (!permit || permit.started) return waitForSeed(observation);
  return act({ kind: "LatchSeedStarted" }, "Bootstrapping", `${pod.name} is bootstrapping the cluster`, bootstrapping);
}

function grantPermitIfSafe(
  observation: Observation,
  pod: Pod,
  volume: "Empty" | "Granted" | "Lost" | "Foreign",
  mode: GrantSeed["mode"],
): Decision {
  const { permit } = observation.seeding ?? {};
  switch (volume) {
    case "Foreign":
      return adviseStart(
        "ForeignVolume",
        unhealthyPodMessage(observation, seedOrdinal(observation)),
        observation.recorded.operation,
      );
    case "Lost":
      return reportInterruptedBootstrap(observation, unhealthyPodMessage(observation, seedOrdinal(observation)));
    case "Granted":
      // A process on this volume accepted the permit, possibly in an earlier pod, but never sent a Raft message.
      return grantPermit(observation, pod, mode);
    case "Empty":
      return permit?.started
        ? reportInterruptedBootstrap(observation, unhealthyPodMessage(observation, seedOrdinal(observation)))
        : grantPermit(observation, pod, mode);
  }
}

/**
 * Grants the bootstrap permit. If the recorded one names a different pod UID, that pod is gone and was never observed to
 * start.
 */
function grantPermit(observation: Observation, pod: Pod, mode: GrantSeed["mode"]): Decision {
  const { permit } = observation.seeding ?? {};
  const isRetry = permit !== undefined && permit.podUid !== pod.uid;
  const { revision: promoted, lackedRevisions = 0 } =
    (pod.process.kind === "Waiting" ? pod.process.promotion : undefined) ?? {};
  const revision = promoted ?? claimAt(observation, pod.ordinal)?.restoredRevision;
  const message = isRetry
    ? `permitting ${pod.name} to bootstrap the cluster: the previous pod disappeared before it was seen running`
    : `permitting ${pod.name} to bootstrap the cluster`;
  return act(
    {
      kind: "GrantSeed",
      pod: pod.name,
      podUid: pod.uid,
      mode,
      ...(revision !== undefined && { revision }),
      ...(promoted !== undefined && { formerRevision: promoted - REVISION_BUMP - lackedRevisions }),
    },
    isRetry ? "BootstrapInterrupted" : "Bootstrapping",
    message,
    seedingOperation(observation),
  );
}

function waitForSeed(observation: Observation): Decision {
  const message = unhealthyPodMessage(observation, seedOrdinal(observation));
  return (
    reportFailingSeed(observation) ??
    wait("Bootstrapping", message, RETRY_MS.memberProcess, seedingOperation(observation))
  );
}

function reportInterruptedBootstrap(observation: Observation, cause: string): Decision {
  const message = `${cause}; the cluster may already have been bootstrapped, so the operator does not bootstrap it again: delete this EtcdCluster and its PVCs and re-create it, or restore a backup`;
  return adviseStart("BootstrapInterrupted", message, observation.recorded.operation);
}
