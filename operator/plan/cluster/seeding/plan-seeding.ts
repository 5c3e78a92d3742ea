import { must } from "../../../../server/lib/base/assert.ts";
import type { Decision } from "../decision.ts";
import type { Observation, Pod } from "../observation.ts";
import { RETRY_MS, act, wait } from "../make-decision.ts";
import { formerPods } from "./phases.ts";
import type { Seeding } from "../../../types/cluster/seeding-schema.ts";
import { blockOnClusterIdMismatch, recordClusterId } from "../membership/cluster-identity.ts";
import { blockOnForeignClaims, restoreSeedVolume } from "./restore-seed-volume.ts";
import { disarmFormerAlarm } from "../membership/corrupt-alarms.ts";
import { obstaclesAfterStop, reportObstacles } from "../lifecycle/node-obstacles.ts";
import { planAdmitClients } from "../authentication.ts";
import { preserveVolumes } from "./preserve-volumes.ts";
import { regainQuorum, waitForQuorum } from "../membership/quorum-lost.ts";
import { endAfterLoss, retireVolumes } from "./retire-volumes.ts";
import { rollBack } from "./roll-back.ts";
import { startSeed } from "./start-seed.ts";
import { seedingOperation } from "./seed.ts";

/**
 * Plans the phase of the procedure that starts a cluster from one member. No volume changes before the seed's permit, so a
 * replacement that ends earlier rolls back.
 */
export function planSeeding(observation: Observation, { phase, source }: Seeding): Decision {
  const { replacement, seedRestore } = observation;
  const onNodes = (decision: Decision): Decision =>
    replacement ? reportObstacles(decision, "the restore cannot continue", obstaclesAfterStop(observation)) : decision;
  switch (phase) {
    case "Stop":
      return onNodes(blockOnForeignClaims(observation) ?? stopPods(observation));
    case "Preserve":
      return onNodes(preserveVolumes(observation, must(replacement), must(seedRestore)));
    case "Prepare":
      if (source === "Volume") return onNodes(startSeed(observation, "Restore"));
      return onNodes(blockOnForeignClaims(observation) ?? restoreSeedVolume(observation, must(seedRestore)));
    case "Permit":
      return onNodes(startSeed(observation, source === "Empty" ? "New" : "Restore"));
    case "Serve":
      return (
        blockOnClusterIdMismatch(observation) ??
        recordClusterId(observation) ??
        planAdmitClients(observation) ??
        disarmFormerAlarm(observation, regainQuorum(observation) ?? waitForQuorum(observation))
      );
    case "Retire":
      return (
        blockOnClusterIdMismatch(observation) ??
        planAdmitClients(observation) ??
        retireVolumes(observation, must(replacement))
      );
    case "Lost":
      return blockOnClusterIdMismatch(observation) ?? endAfterLoss(observation, must(replacement));
    case "RollBack":
      return rollBack(observation, must(replacement));
  }
}

/** Stops the pods, so that two clusters never serve under one name, and a Job has each volume to itself. */
function stopPods(observation: Observation): Decision {
  const { pods, statefulSet, replacement } = observation;
  const operation = seedingOperation(observation);
  if ((statefulSet?.replicas ?? 0) > 0)
    return act({ kind: "ScaleStatefulSet", replicas: 0 }, "RestoringVolume", "stopping the pods", operation);
  const awaited = replacement?.source === "Volume" ? formerPods(observation) : pods;
  const message = `waiting for ${awaited.map(({ name }) => name).join(", ")} to stop${fencingAdvice(awaited)}`;
  return wait("RestoringVolume", message, RETRY_MS.pod, operation);
}

/**
 * Returns advice about pods on an unreachable node, which may still be running. Kubernetes removes such a pod only
 * after an administrator confirms that the node is off.
 */
function fencingAdvice(pods: readonly Pod[]): string {
  const unreachable = pods.filter(({ terminating, process }) => terminating && process.kind === "Unreachable");
  if (unreachable.length === 0) return "";
  const nodes = unreachable.map(({ name, node }) => (node ? `${name} (${node.name})` : name));
  return `. If the node of ${nodes.join(" or ")} is down, power it off, then delete the Node or taint it node.kubernetes.io/out-of-service`;
}
