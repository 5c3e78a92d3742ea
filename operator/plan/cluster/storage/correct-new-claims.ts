import { claimName } from "../../../types/names.ts";
import type { Decision } from "../decision.ts";
import { act } from "../make-decision.ts";
import type { Observation } from "../observation.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { replaceStatefulSet } from "./replace-stateful-set.ts";
import { isEmpty } from "./volume-role.ts";

/**
 * Applies a corrected `spec.storage` to a cluster that has no data, because its claims were never bound. A renewal
 * cannot do that, because it needs a quorum.
 */
export function correctNewClaims(observation: Observation): Decision | undefined {
  const { cluster, claims, statefulSet, recorded } = observation;
  if (!claims.every((claim) => claim.isOwned && isEmpty(observation, claim))) return undefined;
  const claim = claims.find(({ unbound, isSuperseded, terminating }) => unbound && isSuperseded && !terminating);
  if (!claim) return undefined;
  // The StatefulSet's controller would otherwise create the same claim again.
  if (statefulSet?.hasOutdatedClaimTemplate === true) return replaceStatefulSet(observation);
  const message = `deleting ${claimName(cluster.name, claim.ordinal)}, which was never bound and does not match spec.storage`;
  const step = { kind: "DeleteClaim", ordinal: claim.ordinal, uid: claim.uid } as const;
  const { operation } = recorded;
  return unlessBackingOff(observation, { ...act(step, "RenewingVolume", message), ...(operation && { operation }) });
}
