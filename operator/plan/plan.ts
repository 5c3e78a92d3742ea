import { adopt, adoptObjects } from "./adopt.ts";
import { authenticationOff, authenticationOn } from "./authentication.ts";
import { bootstrap } from "./bootstrap.ts";
import { clusterIdentity } from "./cluster-identity.ts";
import type { Decision } from "./decision.ts";
import { deletion } from "./deletion.ts";
import { hibernation } from "./hibernation.ts";
import { join } from "./join.ts";
import { learner } from "./learner.ts";
import { leave } from "./leave.ts";
import { hold, objectsFirst } from "./objects.ts";
import type { Observation } from "./observation.ts";
import { pause } from "./pause.ts";
import { type Quorate, hasQuorum } from "./quorum.ts";
import { quorumLost } from "./quorum-lost.ts";
import { orWait, unlessHeldBack } from "./held-back.ts";
import { recover } from "./recover.ts";
import { repair } from "./repair.ts";
import { replaceData } from "./replace-data.ts";
import { grow, shrink } from "./replicas.ts";
import { rollout } from "./rollout.ts";
import { othersChanges, strangers } from "./strangers.ts";
import { verdict } from "./verdict.ts";

/**
 * What the operator does next: exactly one step. Nothing is remembered but what the observation says was latched, so
 * that whoever asks, a new operator after a crash included, gets the same answer. The first rule that has something to
 * say decides.
 */
export function plan(observation: Observation): Decision {
  const decision =
    deletion(observation) ??
    pause(observation) ??
    hold(observation) ??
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
    othersChanges(observation) ??
    unlessHeldBack(observation, grow(observation)) ??
    learner(observation) ??
    repair(observation) ??
    strangers(observation) ??
    unlessHeldBack(observation, shrink(observation)) ??
    join(observation) ??
    leave(observation) ??
    authenticationOff(observation) ??
    rollout(observation) ??
    authenticationOn(observation) ??
    verdict(observation)
  );
}
