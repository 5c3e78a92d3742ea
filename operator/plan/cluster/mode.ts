import type { Observation } from "./observation.ts";
import type { Partner } from "./partner/observed-partner.ts";
import { seedingOf } from "./seeding/phases.ts";
import type { Seeding } from "../../types/cluster/seeding-schema.ts";
import type { TakeOver } from "./takeover/observed-takeover.ts";
import { clusterIdOf } from "./member-pod.ts";
import { isDeleting } from "./partner/leave-partner.ts";

/** What a cluster is doing. Each mode has its own rules, so two procedures never run at once. */
export type Mode = { readonly kind: "Deleting" | "Paused" } | ActiveMode;

/** A mode in which the operator manages the pods and members. */
export type ActiveMode =
  | { readonly kind: "TakingOver"; readonly request: TakeOver }
  | { readonly kind: "JoiningPartner"; readonly partner: Partner }
  | { readonly kind: "Seeding"; readonly seeding: Pick<Seeding, "cause" | "source" | "phase"> }
  | { readonly kind: "Member" | "Adopting" | "Idle" };

/** Derives the cluster's mode. docs/internals/operator.md describes each. */
export function modeOf(observation: Observation): Mode {
  if (isDeleting(observation)) return { kind: "Deleting" };
  return observation.cluster.paused ? { kind: "Paused" } : activeMode(observation);
}

/** Derives the mode that a deletion or a pause interrupts. */
export function activeMode(observation: Observation): ActiveMode {
  const { cluster, recorded, seeding, replacement, takeOver, partner, pods } = observation;
  if (takeOver && (takeOver.hasBegun || cluster.desired > 0)) return { kind: "TakingOver", request: takeOver };
  if (replacement) return { kind: "Seeding", seeding: seedingOf(observation) };
  if (recorded.clusterId !== undefined) return { kind: "Member" };
  const needsMembers = cluster.desired > 0 || pods.some((pod) => clusterIdOf(pod) !== undefined);
  if (cluster.adopt === undefined ? hasRetainedClaims(observation) : needsMembers) return { kind: "Adopting" };
  if (partner?.isAwaited && cluster.desired > 0) return { kind: "JoiningPartner", partner };
  return needsMembers || seeding?.permit ? { kind: "Seeding", seeding: seedingOf(observation) } : { kind: "Idle" };
}

/** Checks whether an earlier EtcdCluster has left volumes, and this one has not begun to get other data. */
function hasRetainedClaims({ claims, seeding, seedRestore }: Observation): boolean {
  return !seeding?.permit && !seedRestore && claims.some(({ formerUid, terminating }) => formerUid && !terminating);
}
