import type { Decision } from "#/operator/plan/cluster/decision.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { nextEnvironmentEvent } from "./environment.ts";
import { executeStep } from "./execute-step.ts";
import { type FaultOptions, possibleFaults, possibleRecoveries } from "./faults.ts";
import { LivenessChecker } from "./liveness.ts";
import { type RemovedMemberBehavior, observeWorld } from "./observe-world.ts";
import { checkDecision, checkWorld } from "./safety.ts";
import { checkAttention, type FindProblems } from "./check-attention.ts";
import { checkStatus, type Conditions } from "./check-status.ts";
import { Violation } from "./violation.ts";
import type { World } from "./world.ts";
import { worldKey } from "./world-key.ts";

export interface Exploration extends FaultOptions {
  readonly starts: readonly World[];
  /** The maximum number of faults in one sequence of events. */
  readonly faults: number;
  readonly plan: (observation: Observation) => Decision;
  /** Replaces the operator's own function, to plant a bug. */
  readonly conditions?: Conditions;
  /** The plugin's function, if the run checks what it reports. */
  readonly findProblems?: FindProblems;
  readonly removed: RemovedMemberBehavior;
}

export interface ExplorationStats {
  readonly states: number;
  readonly transitions: number;
  /** The number of events on the longest path that was taken to a state. */
  readonly depth: number;
  /** The number of states by the number of faults that are needed to reach them: none, one, and so on. */
  readonly perFaults: readonly number[];
}

/**
 * Visits every reachable state, ordered by the number of faults that it needs. In each state, either the environment or
 * the operator may act next, and the operator may crash between any two effects. A fault is a failure, a change of the
 * spec, a lost response, or an operator that acts on a cache that is one event behind. Throws a Violation with the
 * trace that leads to it.
 */
export function explore(options: Exploration): ExplorationStats {
  return new Explorer(options).run();
}

/**
 * Runs random walks, for state spaces that are too large to explore fully. Each walk begins at one of the start states
 * and stops when nothing changes. Every state on the path gets the same checks as in a full exploration.
 */
export function exploreRandomly(options: Exploration, walks: RandomWalks): ExplorationStats {
  return new Explorer(options).runRandomWalks(walks);
}

/** The number of random walks, and their seed. */
export interface RandomWalks {
  readonly count: number;
  readonly seed: number;
}

/** An upper bound on the events that a cluster needs to settle after its faults. */
const MAX_EVENTS = 400;
/** The probability, in percent, that the next event of a random walk is a fault, as long as faults remain. */
const FAULT_PERCENT = 5;

interface Edge {
  readonly label: string;
  readonly world: World;
}

interface VisitedState {
  readonly world: World;
  /** The index of the node that records the path to this state. */
  readonly node: number;
}

class Explorer {
  readonly #options: Exploration;
  readonly #liveness: LivenessChecker;
  readonly #visited = new Set<string>();
  /** For each node: its parent, the label of the edge from the parent, and its depth. */
  readonly #parents: number[] = [];
  readonly #labels: string[] = [];
  readonly #depths: number[] = [];
  readonly #internedLabels = new Map<string, string>();
  #transitions = 0;

  constructor(options: Exploration) {
    this.#options = options;
    this.#liveness = new LivenessChecker(options.plan, options.removed);
  }

  run(): ExplorationStats {
    const { starts, faults: maxFaults } = this.#options;
    const first = starts.flatMap((world) => this.#visit({ label: "start", world }, -1));
    let layer = this.#expand(first);
    const perFaults = [layer.length];
    for (let faults = 1; faults <= maxFaults; faults++) {
      const isLast = faults === maxFaults;
      const visitedBefore = this.#visited.size;
      const next: VisitedState[] = [];
      for (const { world, node } of layer) {
        this.#forEachFault(world, node, (edge) => {
          const reached = this.#expand(this.#visit(edge, node));
          // The last layer is the largest and nothing starts from it, so its states are not kept.
          if (!isLast) for (const state of reached) next.push(state);
        });
      }
      layer = next;
      perFaults.push(this.#visited.size - visitedBefore);
    }
    const depth = this.#depths.reduce((deepest, candidate) => Math.max(deepest, candidate), 0);
    return { states: this.#visited.size, transitions: this.#transitions, depth, perFaults };
  }

  runRandomWalks({ count, seed }: RandomWalks): ExplorationStats {
    const random = seededRandom(seed);
    const { starts, faults } = this.#options;
    let depth = 0;
    for (let walk = 0; walk < count; walk++) {
      // A violation reports only the trace of the current walk, so discard the previous one.
      for (const list of [this.#parents, this.#labels, this.#depths]) list.length = 0;
      const start = starts[random.below(starts.length)];
      if (start) this.#randomWalk({ world: start, node: this.#addNode(-1, `start of walk ${walk}`) }, faults, random);
      depth = Math.max(depth, this.#depths.length);
    }
    return { states: this.#visited.size, transitions: this.#transitions, depth, perFaults: [this.#visited.size] };
  }

  #randomWalk(start: VisitedState, faults: number, random: Random): void {
    let state = start;
    let faultsLeft = faults;
    for (let event = 0; event < MAX_EVENTS; event++) {
      const { world, node } = state;
      const edges: Edge[] = [];
      this.#forEachStep(world, node, (edge) => edges.push(edge));
      const isFault = faultsLeft > 0 && (edges.length === 0 || random.below(100) < FAULT_PERCENT);
      if (isFault) {
        edges.length = 0;
        faultsLeft--;
        this.#forEachFault(world, node, (edge) => edges.push(edge));
      }
      const edge = edges[random.below(edges.length)];
      if (!edge) return;
      state = { world: edge.world, node: this.#addNode(node, edge.label) };
      this.#transitions++;
      this.#visited.add(worldKey(edge.world));
      this.#withTrace(state.node, "all faults stop", () => {
        checkWorld(edge.world);
        this.#liveness.check(edge.world);
      });
    }
  }

  /** Returns `states`, extended by all unvisited states that are reachable from them without a fault. */
  #expand(states: VisitedState[]): VisitedState[] {
    // The loop appends to the list that it iterates over.
    for (const { world, node } of states) {
      this.#withTrace(node, "all faults stop", () => {
        this.#liveness.check(world);
      });
      this.#forEachStep(world, node, (edge) => {
        for (const state of this.#visit(edge, node)) states.push(state);
      });
    }
    return states;
  }

  /** Visits the edge's target state and returns it. Returns an empty list if it was already visited. */
  #visit({ label, world }: Edge, from: number): VisitedState[] {
    this.#transitions++;
    const key = worldKey(world);
    if (this.#visited.has(key)) return [];
    this.#visited.add(key);
    const node = this.#addNode(from, label);
    this.#withTrace(node, "", () => {
      checkWorld(world);
    });
    return [{ world, node }];
  }

  /** Emits every transition that needs no fault. */
  #forEachStep(world: World, node: number, emit: (edge: Edge) => void): void {
    const environmentEvent = nextEnvironmentEvent(world);
    if (environmentEvent) emit(environmentEvent);
    for (const recovery of possibleRecoveries(world)) emit(recovery);
    this.#runOperator(world, world, node, "", ({ done, crashes }, label) => {
      const { removed, findProblems } = this.#options;
      if (done !== world) emit({ label, world: done });
      else if (findProblems && !environmentEvent)
        this.#withTrace(node, "time passes", () => checkAttention(world, removed, findProblems));
      for (const crash of crashes) emit({ label: `${label}, crashing`, world: crash });
    });
  }

  #forEachFault(world: World, node: number, emit: (edge: Edge) => void): void {
    for (const fault of possibleFaults(world, this.#options)) emit(fault);
    this.#runOperator(world, world, node, "", ({ late, refused }, label) => {
      if (late) emit({ label: `${label}, response lost`, world: late });
      if (refused && this.#options.kinds.includes("write refused"))
        emit({ label: `${label}, refused`, world: refused });
    });
    this.#forEachStep(world, node, (edge) => {
      this.#runOperator(
        edge.world,
        world,
        node,
        `${edge.label}, not yet in the cache; `,
        ({ done, crashes }, label) => {
          for (const next of done === edge.world ? crashes : [done, ...crashes]) emit({ label, world: next });
        },
      );
    });
  }

  /** Plans and executes one step of an operator whose Kubernetes cache shows `cached`. */
  #runOperator(
    world: World,
    cached: World,
    node: number,
    labelPrefix: string,
    emit: (execution: ReturnType<typeof executeStep>, label: string) => void,
  ): void {
    const isFresh = cached === world;
    const observation = observeWorld(world, this.#options.removed, cached);
    const decision = this.#options.plan(observation);
    const label = labelPrefix + decisionLabel(decision);
    const execution = this.#withTrace(node, label, () => {
      if (isFresh) checkStatus(world, observation, decision, this.#options.conditions ?? clusterConditions);
      checkDecision(world, decision, isFresh);
      return executeStep(world, decision, cached);
    });
    emit(execution, label);
  }

  #addNode(parent: number, label: string): number {
    const interned = this.#internedLabels.get(label) ?? label;
    if (interned === label) this.#internedLabels.set(label, interned);
    this.#parents.push(parent);
    this.#labels.push(interned);
    this.#depths.push((this.#depths[parent] ?? -1) + 1);
    return this.#parents.length - 1;
  }

  #withTrace<T>(node: number, lastLabel: string, action: () => T): T {
    try {
      return action();
    } catch (error) {
      if (!(error instanceof Violation) || error.cause !== undefined) throw error;
      const trace: string[] = [];
      for (let current = node; current >= 0; current = this.#parents[current] ?? -1)
        trace.push(this.#labels[current] ?? "");
      const text = [...trace.toReversed(), lastLabel].map((label) => `  ${label}`).join("\n");
      throw new Violation(`${error.message}\nTrace, found after ${this.#visited.size} states:\n${text}`, {
        cause: error,
      });
    }
  }
}

function decisionLabel({ step, reason, operation }: Decision): string {
  const target = "ordinal" in step ? String(step.ordinal) : "name" in step ? step.name : (operation?.target ?? "");
  return `${step.kind} ${target} (${reason})`;
}
