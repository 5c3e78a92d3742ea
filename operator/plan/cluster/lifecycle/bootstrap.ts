import { RETRY_MS, act, wait } from "../make-decision.ts";
import type { Decision } from "../decision.ts";
import { restoreSeedVolume } from "./restore-seed-volume.ts";
import { clusterIdOf, unhealthyPodMessage, podAt, seedOrdinal } from "../member-pod.ts";
import type { Observation, Pod } from "../observation.ts";
import { prepareSeed, reportFailingSeed } from "../partner/promote-volume.ts";
import { bootstrapOperation } from "./bootstrap-operation.ts";
import { restartOutdated } from "./restart-outdated.ts";

/**
 * Plans the bootstrap of a new cluster. The cluster starts with one member, called the seed, and all other members then
 * join it. The seed starts only after it gets a permit, which is the operator's signed permission to start a member on
 * a volume.
 *
 * Two seeds would form two clusters. Three rules prevent that:
 * - Only one ordinal gets the bootstrap permit.
 * - The permit is recorded in the status before it is sent.
 * - No other volume gets the permit once the first volume may have used it.
 */
export function bootstrap(observation: Observation): Decision | undefined {
  const { recorded, pods, cluster, statefulSet } = observation;
  if (recorded.clusterId !== undefined) return undefined;
  const bootstrapping = bootstrapOperation(observation);
  for (const pod of pods) {
    const clusterId = clusterIdOf(pod);
    if (clusterId === undefined) continue;
    const message = `${pod.name} is running with cluster ID ${clusterId}`;
    return act({ kind: "LatchCluster", clusterId }, "Bootstrapping", message, bootstrapping);
  }
  const size = Math.max(cluster.desired, recorded.seed ? 1 : 0);
  const replicas = statefulSet?.replicas ?? 0;
  if (size === 0 && replicas === 0) return undefined;
  const restoring = size === 0 ? undefined : restoreSeedVolume(observation);
  if (restoring) return restoring;
  if (size === 0 || replicas < size) {
    return act(
      { kind: "ScaleStatefulSet", replicas: size },
      "Bootstrapping",
      `scaling the StatefulSet to ${String(size)} replicas`,
      bootstrapping,
    );
  }
  return restartOutdated(observation, bootstrapping) ?? blockOnEarlierCluster(observation) ?? startSeed(observation);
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

function startSeed(observation: Observation): Decision {
  const { seed } = observation.recorded;
  const bootstrapping = bootstrapOperation(observation);
  const pod = podAt(observation, seedOrdinal(observation));
  const process = pod?.process;
  if (!pod || !process || pod.terminating || process.kind === "Unreachable")
    return reportFailingSeed(observation) ?? waitForSeed(observation);
  if (process.kind === "Waiting" && process.volume !== "Owned")
    return prepareSeed(observation, pod) ?? grantPermitIfSafe(observation, pod, process.volume);
  if (!seed || seed.started) return waitForSeed(observation);
  return act({ kind: "LatchSeedStarted" }, "Bootstrapping", `${pod.name} is bootstrapping the cluster`, bootstrapping);
}

function grantPermitIfSafe(
  observation: Observation,
  pod: Pod,
  volume: "Empty" | "Granted" | "Lost" | "Foreign",
): Decision {
  const { seed } = observation.recorded;
  switch (volume) {
    case "Foreign":
      return wait(
        "ForeignVolume",
        unhealthyPodMessage(observation, seedOrdinal(observation)),
        RETRY_MS.manualFix,
        observation.recorded.operation,
      );
    case "Lost":
      return reportInterruptedBootstrap(observation, unhealthyPodMessage(observation, seedOrdinal(observation)));
    case "Granted":
      // A process on this volume accepted the permit, possibly in an earlier pod, but never sent a Raft message.
      return grantPermit(observation, pod);
    case "Empty":
      return seed?.started
        ? reportInterruptedBootstrap(observation, unhealthyPodMessage(observation, seedOrdinal(observation)))
        : grantPermit(observation, pod);
  }
}

/**
 * Grants the bootstrap permit. If `status.seed` names a different pod UID, that pod is gone and was never observed to
 * start.
 */
function grantPermit(observation: Observation, pod: Pod): Decision {
  const { recorded, cluster } = observation;
  const isRetry = recorded.seed !== undefined && recorded.seed.podUid !== pod.uid;
  const mode = cluster.restore ? "Restore" : "New";
  const { revision, lackedRevisions } = (pod.process.kind === "Waiting" ? pod.process.promotion : undefined) ?? {};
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
      ...(lackedRevisions !== undefined && { lackedRevisions }),
    },
    isRetry ? "BootstrapInterrupted" : "Bootstrapping",
    message,
    bootstrapOperation(observation),
  );
}

function waitForSeed(observation: Observation): Decision {
  const bootstrapping = bootstrapOperation(observation);
  return wait(
    "Bootstrapping",
    unhealthyPodMessage(observation, seedOrdinal(observation)),
    RETRY_MS.memberProcess,
    bootstrapping,
  );
}

function reportInterruptedBootstrap(observation: Observation, cause: string): Decision {
  const message = `${cause}; the cluster may already have been bootstrapped, so the operator does not bootstrap it again: delete this EtcdCluster and its PVCs and re-create it, or restore a backup`;
  return wait("BootstrapInterrupted", message, RETRY_MS.manualFix, observation.recorded.operation);
}
