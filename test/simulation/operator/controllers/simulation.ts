import { vi } from "vitest";
import type { SecretData } from "../../../../operator/certificates/secret-data.ts";
import { setFailpointListener } from "../../../../operator/config/failpoint.ts";
import type { FailpointName } from "../../../../operator/config/failpoints.ts";
import { Registry } from "../../../../operator/observability/registry.ts";
import { DAY_MS } from "../../../../operator/plan/tls/certificate-lifetime.ts";
import type { EtcdCluster } from "../../../../operator/types/cluster/etcd-cluster.ts";
import { requireChartRole } from "../../../support/chart-role.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { PLATFORM } from "../../../support/operator-platform.ts";
import { StatusChecker } from "./status-checker.ts";
import { checkMembershipInvariants } from "./invariants.ts";
import { MemoryKube } from "./memory-kube.ts";
import { SimulatedEnvironment } from "./simulated-environment.ts";
import { SimulatedMembers } from "./simulated-members.ts";
import { SimulatedOperator } from "./simulated-operator.ts";
import { StoredObjects } from "./stored-objects.ts";

const START_MS = Date.parse("2026-11-01T10:20:30Z");
const ROUND_MS = 1000;
/** More turns than any situation takes. */
const MAX_ROUNDS = 600;
/** Nothing moves in so many turns: it is over. A new operator takes one for each object that it finds as it should be. */
const QUIET_ROUNDS = 7;
const EVENTS = "events.k8s.io/v1/events";

/** Thrown at the failpoint at which the operator is killed. */
class OperatorKilledError extends Error {}

/** A place in a course of events: a failpoint, and what was being done when it was passed. */
export type KillPoint = `${FailpointName} ${string}`;

/** A Kubernetes cluster in memory with an operator, whose clock stands between two turns. */
export class Simulation {
  readonly clock = new ManualClock();
  readonly kube = new MemoryKube();
  readonly objects = new StoredObjects(this.kube.store);
  readonly members = new SimulatedMembers(() => this.clock.nowMs);
  readonly environment = new SimulatedEnvironment(this.objects, this.members, () => this.clock.nowMs);
  /** What happened, in words, for whoever has to find out why it went wrong. */
  readonly trace: string[] = [];
  /** What the operators have logged. */
  readonly log: string[] = [];
  /** The moments that were passed, each at its first time. */
  readonly killPoints = new Set<KillPoint>();
  platform = PLATFORM;
  /** Every object that there ever was, by its UID. */
  readonly objectNamesByUid = new Map<string, string>();
  /** Happenings between two turns of the operator; half of one: one at every other turn. */
  eventsPerReconcile = 1;
  /** What somebody else does before every turn: then he, too, takes members away, and the operator need not wait for him. */
  disturb: (() => void) | undefined;
  /** Runs before every turn, and leaves all invariants in force. */
  beforeReconcile: (() => void) | undefined;
  /** The life whose quorum the test itself has taken. */
  lostIncarnation: string | undefined;
  readonly #statusChecker = new StatusChecker();
  readonly #killAt: KillPoint | undefined;
  /** The metrics of the first operator. */
  readonly metrics = new Registry();
  #operator!: SimulatedOperator;
  #version = 0;
  #isKilled = false;
  /** Happenings that may be. */
  #eventBudget = 0;

  private constructor(killAt: KillPoint | undefined) {
    this.#killAt = killAt;
    this.clock.nowMs = START_MS;
    this.kube.store.onChange(({ resource, type, object, version }) => {
      if (resource === EVENTS) return;
      this.#version = version;
      this.objectNamesByUid.set(object.metadata.uid, `${object.kind} ${object.metadata.name}`);
      this.trace.push(`${type.toLowerCase()} ${object.kind} ${object.metadata.name}`);
    });
  }

  /** Starts one; `killAt`: the operator is killed there, once, and started anew. */
  static async start(killAt?: KillPoint): Promise<Simulation> {
    const simulation = new Simulation(killAt);
    vi.useFakeTimers({ toFake: ["Date"], now: START_MS });
    simulation.#operator = await SimulatedOperator.start(simulation, simulation.metrics);
    return simulation;
  }

  stop(): void {
    this.#operator.kill();
    setFailpointListener(undefined);
    vi.useRealTimers();
  }

  /** Another release of the operator takes the place of the one that runs. */
  async upgrade(image: string): Promise<void> {
    this.platform = { ...this.platform, image };
    this.#operator.kill();
    this.#operator = await SimulatedOperator.start(this);
  }

  get wasKilled(): boolean {
    return this.#isKilled;
  }

  /** From now on moments are noted, and the one comes at which the operator is killed. */
  watchFailpoints(): void {
    setFailpointListener((name) => {
      const killPoint: KillPoint = `${name} ${this.#currentOperations()}`;
      if (this.killPoints.has(killPoint)) return;
      this.trace.push(`-- ${killPoint}`);
      this.killPoints.add(killPoint);
      if (killPoint !== this.#killAt || this.#isKilled) return;
      this.#isKilled = true;
      throw new OperatorKilledError(killPoint);
    });
  }

  cluster(name = "x"): EtcdCluster {
    return this.objects.get("clusters", name) as unknown as EtcdCluster;
  }

  /** What a Secret holds. */
  readSecret(name: string): SecretData {
    return this.objects.get("secrets", name)["data"] as SecretData;
  }

  /** Changes the spec of the cluster x, and lets all happen that follows. */
  async settle(spec: object = {}): Promise<void> {
    this.objects.patch("clusters", "x", { spec });
    await this.runUntil("that is all", () => true);
  }

  /** Sets the clock, without running the timers of all those days, and lets all happen that follows. */
  advanceDays(days: number): Promise<void> {
    this.clock.nowMs += days * DAY_MS;
    this.passTime(0);
    return this.settle();
  }

  /** Lets nature and operator take turns until something is so, and nothing moves any more. */
  async runUntil(description: string, predicate: () => boolean): Promise<void> {
    let quietRounds = 0;
    for (let round = 0; round < MAX_ROUNDS && quietRounds < QUIET_ROUNDS; round++) {
      const before = this.#version;
      this.disturb?.();
      this.beforeReconcile?.();
      const hadEvents = this.#stepEnvironment();
      await this.#stepOperator();
      requireChartRole(this.kube.requestedPermissions);
      checkMembershipInvariants(this);
      this.#statusChecker.check(this, ROUND_MS);
      this.passTime(ROUND_MS);
      quietRounds = before === this.#version && !hadEvents && predicate() ? quietRounds + 1 : 0;
    }
    if (quietRounds >= QUIET_ROUNDS) return;
    throw new Error(
      `it never came to be that ${description}; the last that happened:\n${this.trace.slice(-60).join("\n")}`,
    );
  }

  passTime(ms: number): void {
    this.clock.advance(ms);
    vi.setSystemTime(this.clock.nowMs);
  }

  #stepEnvironment(): boolean {
    let hasActed = false;
    for (this.#eventBudget += this.eventsPerReconcile; this.#eventBudget >= 1; this.#eventBudget--) {
      const event = this.environment.step();
      if (event === undefined) this.#eventBudget = 1;
      else {
        hasActed = true;
        this.trace.push(`   ${event}`);
        checkMembershipInvariants(this);
      }
    }
    return hasActed;
  }

  async #stepOperator(): Promise<void> {
    try {
      for (const { message } of await this.#operator.reconcileAll()) this.trace.push(`!! ${message}`);
    } catch (error) {
      if (!(error instanceof OperatorKilledError))
        throw new Error(`after:\n${this.trace.slice(-60).join("\n")}`, { cause: error });
      this.trace.push(`XX killed: ${error.message}`);
      this.#operator.kill();
      this.#operator = await SimulatedOperator.start(this);
    }
  }

  /** What the clusters are at, as their status has it: the same failpoint in another phase is another moment. */
  #currentOperations(): string {
    return this.objects
      .list("clusters")
      .flatMap((object) => (object as unknown as EtcdCluster).status?.operation ?? [])
      .map(({ type, phase, target }) => `${type}/${phase}/${target}`)
      .join(" ");
  }
}
