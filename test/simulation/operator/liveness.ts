import type { Decision } from "#/operator/plan/cluster/decision.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { isDamageBeyondRepair } from "./damage-model.ts";
import { nextEnvironmentEvent } from "./environment.ts";
import { executeStep } from "./execute-step.ts";
import { endFaults, passTime } from "./faults.ts";
import { type RemovedMemberBehavior, observeWorld } from "./observe-world.ts";
import { hasDisk, incarnationView, isAlive, isJoint, isServing, hasMajority } from "./raft-model.ts";
import { cancelRecovery, isRecoveryDue } from "./recovery-model.ts";
import { checkDecision } from "./safety.ts";
import { Violation } from "./violation.ts";
import { type ModelMember, type World, copyWorld } from "./world.ts";
import { worldKey } from "./world-key.ts";

/** A generous upper bound on the steps that a cluster needs to converge. */
const MAX_STEPS = 500;

/** A state that a cluster must reach, and the circumstances in which it must do so. */
interface Goal {
  readonly circumstances: string;
  readonly isReached: (world: World, decision: Decision) => boolean;
}

const CONVERGENCE: Goal = { circumstances: "after all faults have stopped", isReached: isFinalState };
const WAY_BACK: Goal = {
  circumstances: "while its dead nodes stay dead and the user withdraws the request",
  isReached: (world) => (world.recorded.hasClusterId && isServing(world)) || !canServeWithoutDeadNodes(world),
};

/**
 * Checks that a cluster converges once all faults have stopped. In a run with nodes, it also checks that the user can
 * always get a serving cluster back without the dead nodes, as long as a majority of the members is on the others.
 */
export class LivenessChecker {
  readonly #plan: (observation: Observation) => Decision;
  readonly #removedBehavior: RemovedMemberBehavior;
  /** Keys of the states that are known to converge. */
  readonly #converging = new Set<string>();

  constructor(plan: (observation: Observation) => Decision, removed: RemovedMemberBehavior) {
    this.#plan = plan;
    this.#removedBehavior = removed;
  }

  /** Runs the model without faults from `start` to a final state. Throws if it reaches none. */
  check(start: World): void {
    this.#run(endFaults(start), CONVERGENCE);
    // The keys of these states never equal those of the first run, in which no node is down.
    if (start.nodeView && start.slots.some(({ isDown }) => isDown)) this.#run(withdrawRequests(start), WAY_BACK);
  }

  #run(start: World, goal: Goal): void {
    const path = new Set<string>();
    const trace: string[] = [];
    let world = start;
    let hasTimePassed = false;
    for (let steps = 0; steps < MAX_STEPS; steps++) {
      const key = worldKey(world) + (hasTimePassed ? " late" : "");
      if (this.#converging.has(key)) return this.#markConverging(path);
      if (path.has(key)) throw livenessViolation(goal, "loops forever", trace);
      path.add(key);
      const event = nextEnvironmentEvent(world);
      if (event) {
        trace.push(event.label);
        world = event.world;
        continue;
      }
      const decision = this.#plan(observeWorld(world, this.#removedBehavior));
      checkDecision(world, decision, true);
      trace.push(`${decision.step.kind}: ${decision.message}`);
      const next = executeStep(world, decision).done;
      if (worldKey(next) !== worldKey(world)) {
        world = next;
        hasTimePassed = false;
      } else if (goal.isReached(world, decision)) return this.#markConverging(path);
      else if (hasTimePassed) throw livenessViolation(goal, "gets stuck", trace);
      else {
        world = copyWorld(next);
        passTime(world);
        hasTimePassed = true;
      }
    }
    throw livenessViolation(goal, "does not converge", trace);
  }

  #markConverging(path: Iterable<string>): void {
    for (const key of path) this.#converging.add(key);
  }
}

function livenessViolation({ circumstances }: Goal, problem: string, trace: readonly string[]): Violation {
  return new Violation(`${circumstances}, the cluster ${problem}:\n    ${trace.slice(-40).join("\n    ")}`);
}

/** Returns a copy in which only the dead nodes remain as faults, and the user no longer asks for any stop. */
function withdrawRequests(start: World): World {
  const world = cancelRecovery(endFaults(start));
  for (const [ordinal, slot] of world.slots.entries()) slot.isDown = start.slots[ordinal]?.isDown === true;
  world.restore &&= { ...world.restore, isAbandoned: true };
  world.desiredSize ||= world.members.length;
  return world;
}

/**
 * Checks whether a majority of the members has its data on live nodes. Until a restore has permitted its first member
 * to start, those are the former members.
 */
function canServeWithoutDeadNodes(world: World): boolean {
  const { restoring, seed, hasClusterId, incarnation } = world.recorded;
  const former = seed || hasClusterId ? undefined : restoring?.formerIncarnation;
  const view = incarnationView(world, former ?? incarnation);
  return hasMajority(view, (member) => hasUsableDisk(view, member) && view.slots[member.ordinal]?.isDown === false);
}

/** Checks whether the cluster is in its desired state, or needs manual intervention and the operator reports that. */
function isFinalState(world: World, { step, reason }: Decision): boolean {
  if (world.desiredSize === 0 && step.kind === "None") return isHibernated(world);
  if (isDamageBeyondRepair(world)) return step.kind === "Wait" || step.kind === "None";
  if (isRestoreDue(world) && !needsIntervention(world)) return false;
  if (isRecoveryDue(world)) return false;
  // A renewal asks the user to delete the pod of a claim that the user has deleted.
  if (reason === "RenewalBlocked") return world.slots.some(({ claim }) => claim?.isTerminating);
  if (hasLostQuorumOfDisks(world) || needsIntervention(world))
    return step.kind === "Wait" && BLOCKED_REASONS.includes(reason);
  return step.kind === "None" && isInDesiredState(world);
}

const BLOCKED_REASONS: readonly string[] = [
  "QuorumLost",
  "Resuming",
  "RecoveryBlocked",
  "BootstrapInterrupted",
  "RestoreFailed",
  "AdoptionBlocked",
  "Bootstrapping",
  "RolloutBlocked",
  "MembershipBlocked",
];

/** Checks whether an in-place restore is pending. A restore can repair a cluster that is otherwise beyond repair. */
export function isRestoreDue({ restore, recorded, desiredSize }: World): boolean {
  return desiredSize > 0 && restore?.isAbandoned === false && restore.incarnation !== recorded.incarnation;
}

/** Checks whether too many voters have lost their disks to form a quorum. */
function hasLostQuorumOfDisks(world: World): boolean {
  if (world.members.length === 0) return world.recorded.seed?.started === true;
  return !hasMajority(world, (member) => hasUsableDisk(world, member));
}

function hasUsableDisk(world: World, member: ModelMember): boolean {
  return hasDisk(world, member) && world.slots[member.ordinal]?.claim?.nodeGone === undefined;
}

/**
 * Checks whether a person has to intervene. That is the case if pods that the quorum needs cannot start, or if a
 * restart would lose a disk that the cluster needs.
 */
function needsIntervention(world: World): boolean {
  return isStuckOnBadTemplate(world) || wouldLoseQuorumOnRestart(world);
}

/** Checks whether the quorum depends on pods that cannot start because of their template. */
function isStuckOnBadTemplate(world: World): boolean {
  const isStuck = ({ ordinal }: ModelMember): boolean => world.slots[ordinal]?.pod?.isUp === false;
  return !hasMajority(world, (member) => hasDisk(world, member) && !isStuck(member));
}

/**
 * Checks whether a pending restart or hibernation would destroy a disk that the cluster needs. The disk of a
 * terminating claim is lost as soon as its pod stops.
 */
function wouldLoseQuorumOnRestart(world: World): boolean {
  const { slots, members, desiredSize, appliedTemplate } = world;
  const isClaimTerminating = ({ ordinal }: ModelMember): boolean => slots[ordinal]?.claim?.isTerminating === true;
  if (!members.some(isClaimTerminating)) return false;
  const isOutdated = slots.some(({ pod, claim }) => claim?.isTerminating && pod && pod.template !== appliedTemplate);
  const keepsQuorum = hasMajority(world, (member) => hasDisk(world, member) && !isClaimTerminating(member));
  return (desiredSize === 0 || isOutdated) && (!keepsQuorum || members.length <= 2);
}

/** Checks whether the cluster has no pods, and gets none. */
export function isHibernated({ slots, replicas }: World): boolean {
  return (replicas ?? 0) === 0 && slots.every(({ pod }) => pod === undefined);
}

/** Checks whether the members, pods and volumes are those that the spec asks for. */
export function isInDesiredState(world: World): boolean {
  const { slots, members, desiredSize, appliedTemplate, template, pending, refused, isDrifted, recorded } = world;
  if ((appliedTemplate !== template || isDrifted) && refused.length === 0) return false;
  if (recorded.restoring || slots.some(({ claim }) => claim?.damage)) return false;
  if (slots.some(({ claim }) => claim && claim.storage !== world.storage)) return false;
  if (isJoint(world) || pending || members.length !== desiredSize) return false;
  const areMembersCorrect = members.every(
    (member, index) => member.ordinal === index && !member.isLearner && isAlive(world, member),
  );
  const arePodsCorrect = slots.every(({ pod, claim }, index) =>
    index < desiredSize ? pod?.template === appliedTemplate : !pod && claim?.isOwned !== true,
  );
  return areMembersCorrect && arePodsCorrect;
}
