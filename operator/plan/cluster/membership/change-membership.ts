import type { Decision } from "../decision.ts";
import { canSendSnapshot, damagedVoters } from "../known-damage.ts";
import { RETRY_MS, wait } from "../make-decision.ts";
import { healthyVoters, type QuorateObservation } from "../quorum.ts";
import { unlessBackingOff } from "../refusal-backoff.ts";
import { discardSuperseded } from "../storage/renew-volumes.ts";
import { replaceStatefulSet } from "../storage/replace-stateful-set.ts";
import { autoReplace } from "./auto-replace.ts";
import { foreignChanges, foreignMembers } from "./foreign-members.ts";
import { join } from "./join.ts";
import { planLearner } from "./learner.ts";
import { leave } from "./leave.ts";
import { leadFromIntact } from "./move-leader.ts";
import { repair } from "./repair.ts";
import { grow, shrink } from "./replicas.ts";
import { dependsOnPartner } from "../partner/observed-partner.ts";

/** A planning rule. It returns a decision, or undefined if it does not apply. */
type Rule = (observation: QuorateObservation) => Decision | undefined;

/** The membership rules, in the order in which they are tried: finish a change in progress, repair, and then scale. */
const MEMBERSHIP_RULES = {
  foreignChanges,
  replaceStatefulSet,
  grow: (observation) => unlessBackingOff(observation, grow(observation)),
  leadFromIntact,
  learner: planLearner,
  repair,
  autoReplace: (observation) => unlessBackingOff(observation, autoReplace(observation)),
  foreignMembers,
  shrink: (observation) => unlessBackingOff(observation, shrink(observation)),
  discardSuperseded,
  join,
  leave,
} satisfies Record<string, Rule>;

/** Skips or replaces membership rules by name. A replacement keeps the position of the rule that it replaces. */
export type RuleOverrides = { readonly [Name in keyof typeof MEMBERSHIP_RULES]?: Rule | "Skip" };

/** Returns the decision of the first membership rule that applies, or undefined if none does. */
export function changeMembership(observation: QuorateObservation, overrides: RuleOverrides = {}): Decision | undefined {
  for (const rule of Object.values({ ...MEMBERSHIP_RULES, ...overrides })) {
    const decision = rule === "Skip" ? undefined : rule(observation);
    if (decision) return blockWithoutSnapshot(observation, decision) ?? decision;
  }
  return undefined;
}

/** Adds no learner while every healthy voter is damaged, because each leader in turn would fail to send it a snapshot. */
function blockWithoutSnapshot(observation: QuorateObservation, { step }: Decision): Decision | undefined {
  if (step.kind !== "AddLearner" && step.kind !== "StartReplace") return undefined;
  if (
    dependsOnPartner(observation) ||
    damagedVoters(observation).length === 0 ||
    healthyVoters(observation).some((voter) => canSendSnapshot(observation, voter))
  )
    return undefined;
  const message = "no member can join, because no healthy voter has intact data to send: repair the damage first";
  return wait("MembershipBlocked", message, RETRY_MS.pod, observation.recorded.operation);
}
