import { adopt, adoptObjects } from "./cluster/lifecycle/adopt.ts";
import { authenticationOff, authenticationOn } from "./cluster/authentication.ts";
import { bootstrap } from "./cluster/lifecycle/bootstrap.ts";
import { clusterIdentity } from "./cluster/membership/cluster-identity.ts";
import type { Decision } from "./cluster/decision.ts";
import { deletion } from "./cluster/lifecycle/deletion.ts";
import { hibernation } from "./cluster/lifecycle/hibernation.ts";
import { join } from "./cluster/membership/join.ts";
import { learner } from "./cluster/membership/learner.ts";
import { leave } from "./cluster/membership/leave.ts";
import { addFinalizer, objectsFirst } from "./cluster/objects.ts";
import type { Observation } from "./cluster/observation.ts";
import { pause } from "./cluster/lifecycle/pause.ts";
import { type Quorate, hasQuorum } from "./cluster/quorum.ts";
import { quorumLost } from "./cluster/membership/quorum-lost.ts";
import { orWait, unlessBackingOff } from "./cluster/refusal-backoff.ts";
import { recover } from "./cluster/lifecycle/recover.ts";
import { repair } from "./cluster/membership/repair.ts";
import { replaceData } from "./cluster/lifecycle/replace-data.ts";
import { grow, shrink } from "./cluster/membership/replicas.ts";
import { rollout } from "./cluster/lifecycle/rollout.ts";
import { foreignChanges, foreignMembers } from "./cluster/membership/foreign-members.ts";
import { steadyState } from "./cluster/steady-state.ts";

/**
 * What the operator does next: exactly one step. Nothing is remembered but what the observation says was latched, so
 * that whoever asks, a new operator after a crash included, gets the same answer. The first rule that has something to
 * say decides.
 */
export function plan(observation: Observation): Decision {
  const decision =
    deletion(observation) ??
    pause(observation) ??
    addFinalizer(observation) ??
    adoptObjects(observation) ??
    objectsFirst(observation, course(observation));
  return orWait(observation, decision);
}

/** What the cluster itself needs next, as far as its pods and members are concerned. */
function course(observation: Observation): Decision {
  return replaceData(observation, life) ?? recover(observation, life(observation));
}

/** From the founding on. */
function life(observation: Observation): Decision {
  return (
    clusterIdentity(observation) ??
    adopt(observation) ??
    bootstrap(observation) ??
    hibernation(observation) ??
    (hasQuorum(observation) ? planWithQuorum(observation) : quorumLost(observation))
  );
}

/** What is begun is ended first; what is broken is mended next; only then the wanted size and template count. */
function planWithQuorum(observation: Quorate): Decision {
  return (
    foreignChanges(observation) ??
    unlessBackingOff(observation, grow(observation)) ??
    learner(observation) ??
    repair(observation) ??
    foreignMembers(observation) ??
    unlessBackingOff(observation, shrink(observation)) ??
    join(observation) ??
    leave(observation) ??
    authenticationOff(observation) ??
    rollout(observation) ??
    authenticationOn(observation) ??
    steadyState(observation)
  );
}
