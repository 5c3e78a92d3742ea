import type { Decision } from "../../../operator/plan/cluster/decision.ts";
import { plan } from "../../../operator/plan/plan.ts";
import { nextEnvironmentEvent } from "./environment.ts";
import { executeStep } from "./execute-step.ts";
import { type RemovedMemberBehavior, observeWorld } from "./observe-world.ts";
import { checkDecision, checkWorld } from "./safety.ts";
import { type World, copyWorld } from "./world.ts";
import { worldKey } from "./world-key.ts";

/** More steps than any story has. */
const MAX_STEPS = 300;

/** One course of events, told step by step: nature goes as far as it can, then the operator does one step. */
export class PlanRunner {
  world: World;
  readonly #removed: RemovedMemberBehavior;
  #lastDecision: Decision | undefined;

  constructor(world: World, removed: RemovedMemberBehavior = "Tell") {
    this.world = world;
    this.#removed = removed;
  }

  /** Something happens. */
  change(mutate: (world: World) => void): this {
    const next = copyWorld(this.world);
    mutate(next);
    this.world = next;
    return this;
  }

  /** Nature goes as far as it can, while the operator sleeps. */
  settle(): this {
    for (let next = nextEnvironmentEvent(this.world); next; next = nextEnvironmentEvent(this.world))
      this.world = next.world;
    return this;
  }

  /** The steps that the operator takes until nothing moves any more; the last is what it says then. */
  untilSettled(): readonly string[] {
    return this.#run(() => false);
  }

  /** The same, until that step has been done. */
  runThrough(step: string): readonly string[] {
    return this.#run((description) => description === step);
  }

  /** The same, until the operator ends after it has written down that step and before it does it. */
  crashBefore(step: string): readonly string[] {
    return this.#run((description) => description === step, true);
  }

  /** What the operator said last. */
  get lastMessage(): string {
    return this.#lastDecision?.message ?? "";
  }

  #run(isEnd: (description: string) => boolean, isCrash = false): readonly string[] {
    const steps: string[] = [];
    while (steps.length < MAX_STEPS) {
      this.settle();
      const decision = plan(observeWorld(this.world, this.#removed));
      this.#lastDecision = decision;
      checkDecision(this.world, decision, true);
      const description = describeDecision(decision);
      // To say once more that nothing is to be done is no step.
      // The objects that follow from the spec are no part of the story.
      const isNewStep = steps.at(-1) !== description || !["None", "Wait"].includes(decision.step.kind);
      if (isNewStep && decision.step.kind !== "ApplyObject") steps.push(description);
      const { done, crashes } = executeStep(this.world, decision);
      const next = isCrash && isEnd(description) ? (crashes[0] ?? this.world) : done;
      const isUnchanged = worldKey(next) === worldKey(this.world);
      this.world = next;
      checkWorld(this.world);
      if (isEnd(description) || (isUnchanged && ["None", "Wait"].includes(decision.step.kind))) return steps;
    }
    throw new Error(`no end after ${steps.slice(-20).join(", ")}`);
  }
}

/** A decision in a few words: "AddLearner 2", "Wait QuorumLost". */
export function describeDecision({ step, reason }: Decision): string {
  switch (step.kind) {
    case "None":
    case "Wait":
    case "BeginTakeOver":
    case "EndTakeOver":
      return `${step.kind} ${reason}`;
    case "ScaleStatefulSet":
      return `${step.kind} ${step.replicas}`;
    case "MoveLeader":
      return `${step.kind} ${step.from.ordinal} to ${step.to.ordinal}`;
    case "GrantSeed":
    case "GrantJoin":
    case "GrantAdopt":
      return `${step.kind} ${step.pod}`;
    case "DeletePod":
      return `${step.kind} ${step.name}`;
    case "AddLearner":
    case "Promote":
    case "RemoveMember":
    case "StartReplace":
    case "FinishReplace":
    case "TakeClaim":
    case "BackUpSurvivor":
    case "DeleteClaim":
      return `${step.kind} ${step.ordinal}`;
    case "ApplyObject":
      return `${step.kind} ${step.object} ${step.name}`;
    case "AddFinalizer":
    case "BeginReplacement":
    case "AbandonReplacement":
    case "EndReplacement":
    case "CreateSeedClaim":
    case "CreateRestoreJob":
    case "MarkFilled":
    case "DeleteRestoreJob":
    case "LatchSeedStarted":
    case "LatchCluster":
    case "TakeObjects":
    case "FinalBackup":
    case "DeleteBackup":
    case "RemoveFinalizer":
    case "EnableAuth":
    case "DisableAuth":
    case "DeleteStatefulSet":
    case "Defragment":
    case "DisarmNoSpace":
      return step.kind;
  }
}
