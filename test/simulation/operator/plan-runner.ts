import type { Decision } from "#/operator/plan/cluster/decision.ts";
import { plan } from "#/operator/plan/plan.ts";
import { nextEnvironmentEvent } from "./environment.ts";
import { executeStep } from "./execute-step.ts";
import { type RemovedMemberBehavior, observeWorld } from "./observe-world.ts";
import { checkDecision, checkWorld } from "./safety.ts";
import { type World, copyWorld } from "./world.ts";
import { worldKey } from "./world-key.ts";

/** An upper bound on the steps of any run. */
const MAX_STEPS = 300;

/** Runs one deterministic sequence of events: the environment settles, then the operator takes one step, and so on. */
export class PlanRunner {
  world: World;
  readonly #removedBehavior: RemovedMemberBehavior;
  #lastDecision: Decision | undefined;

  constructor(world: World, removed: RemovedMemberBehavior = "Tell") {
    this.world = world;
    this.#removedBehavior = removed;
  }

  /** Applies a change to a copy of the current state. */
  change(mutate: (world: World) => void): this {
    const next = copyWorld(this.world);
    mutate(next);
    this.world = next;
    return this;
  }

  /** Runs environment events until none is left, without running the operator. */
  settle(): this {
    for (let next = nextEnvironmentEvent(this.world); next; next = nextEnvironmentEvent(this.world))
      this.world = next.world;
    return this;
  }

  /** Runs until nothing changes, and returns the operator's steps. The last one is its final decision. */
  runUntilSettled(): readonly string[] {
    return this.#run(() => false);
  }

  /** Like `runUntilSettled`, but stops once the given step has been executed. */
  runThrough(step: string): readonly string[] {
    return this.#run((description) => description === step);
  }

  /**
   * Like `runUntilSettled`, but crashes the operator after it has recorded the given step and before it executes that
   * step.
   */
  crashBefore(step: string): readonly string[] {
    return this.#run((description) => description === step, true);
  }

  /** The message of the operator's last decision. */
  get lastMessage(): string {
    return this.#lastDecision?.message ?? "";
  }

  #run(isLastStep: (description: string) => boolean, shouldCrash = false): readonly string[] {
    const steps: string[] = [];
    while (steps.length < MAX_STEPS) {
      this.settle();
      const decision = plan(observeWorld(this.world, this.#removedBehavior));
      this.#lastDecision = decision;
      checkDecision(this.world, decision, true);
      const description = describeDecision(decision);
      // Omit a repeated None or Wait. Also omit ApplyObject, because those objects follow directly from the spec.
      const isNewStep = steps.at(-1) !== description || !["None", "Wait"].includes(decision.step.kind);
      if (isNewStep && decision.step.kind !== "ApplyObject") steps.push(description);
      const { done, crashes } = executeStep(this.world, decision);
      const next = shouldCrash && isLastStep(description) ? (crashes[0] ?? this.world) : done;
      const isUnchanged = worldKey(next) === worldKey(this.world);
      this.world = next;
      checkWorld(this.world);
      if (isLastStep(description) || (isUnchanged && ["None", "Wait"].includes(decision.step.kind))) return steps;
    }
    throw new Error(`the run did not settle after ${steps.slice(-20).join(", ")}`);
  }
}

/** Returns a short description of a decision, such as "AddLearner 2" or "Wait QuorumLost". */
export function describeDecision({ step, reason }: Decision): string {
  switch (step.kind) {
    case "None":
    case "Wait":
    case "BeginTakeOver":
    case "ResetPeerUrl":
    case "EndTakeOver":
    case "Switchover":
      return `${step.kind} ${reason}`;
    case "ScaleStatefulSet":
      return `${step.kind} ${step.replicas}`;
    case "MoveLeader":
      return `${step.kind} ${step.from.ordinal} to ${step.to.ordinal}`;
    case "GrantSeed":
    case "GrantJoin":
    case "GrantAdopt":
    case "VerifyData":
      return `${step.kind} ${step.pod}`;
    case "DeletePod":
      return `${step.kind} ${step.name}`;
    case "AddLearner":
    case "Promote":
    case "RemoveMember":
    case "StartReplace":
    case "FinishReplace":
    case "TakeClaim":
    case "MarkClaim":
    case "BackUpSurvivor":
    case "ChooseSource":
    case "DeleteClaim":
      return `${step.kind} ${step.ordinal}`;
    case "PromoteVolume":
      return `${step.kind} ${step.pod}`;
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
    case "ForgetSeed":
    case "LatchCluster":
    case "TakeObjects":
    case "FinalBackup":
    case "DeleteBackup":
    case "RemoveFinalizer":
    case "AdmitClients":
    case "EnableAuth":
    case "DisableAuth":
    case "DeleteStatefulSet":
    case "Defragment":
    case "DisarmNoSpace":
    case "DisarmCorrupt":
      return step.kind;
  }
}
