import type { Decision } from "../decision.ts";
import { podAt } from "../member-pod.ts";
import type { Claim, Observation } from "../observation.ts";
import { overriddenSuccessor, partnerRole, successorOf } from "../partner/successor.ts";
import { isBackingOff } from "../refusal-backoff.ts";
import type { MarkClaim } from "../step.ts";
import { isEmpty } from "./volume-role.ts";

/**
 * Brings the claims' marks up to date before `decision` is executed. They record what the operator has seen, and must
 * outlast the EtcdCluster, so a paused or deleted cluster gets them too.
 */
export function markClaimsFirst(observation: Observation, decision: Decision): Decision {
  const [role, successor] = [partnerRole(observation), successorOf(observation) ?? overriddenSuccessor(observation)];
  for (const claim of observation.claims) {
    const marks = {
      ...(claim.isOwned && claim.partnerRole !== role && { partnerRole: role ?? null }),
      ...(claim.successor !== successor && { successor: successor ?? null }),
      ...(claim.isKept && isDoubtOver(observation, claim) && { keptCopy: null }),
    };
    const step: MarkClaim = { kind: "MarkClaim", ordinal: claim.ordinal, uid: claim.uid, marks };
    if (claim.terminating || Object.keys(marks).length === 0 || isBackingOff(observation, step)) continue;
    const { operation: _planned, ...explanation } = decision;
    const { operation } = observation.recorded;
    return { ...explanation, step, ...(operation && { operation }) };
  }
  return decision;
}

/** Checks whether a kept volume has turned out to be empty, to hold a current member, or one that accepts its removal. */
function isDoubtOver(observation: Observation, claim: Claim): boolean {
  const { members = [], replacement } = observation;
  if (members.some(({ ordinal }) => ordinal === claim.ordinal)) return true;
  const process = podAt(observation, claim.ordinal)?.process;
  const isRemoved = process?.kind === "Waiting" && process.volume === "Owned" && !process.diverged;
  return !replacement && (isRemoved || isEmpty(observation, claim));
}
