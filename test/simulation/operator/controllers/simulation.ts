import { vi } from "vitest";
import type { SecretData } from "#/operator/certificates/secret-data.ts";
import { setFailpointListener } from "#/operator/config/failpoint.ts";
import type { FailpointName } from "#/operator/config/failpoints.ts";
import { Registry } from "#/operator/observability/registry.ts";
import { DAY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { requireChartRole } from "#/test/support/kubernetes/chart-role.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { CredentialRule } from "./credential-rule.ts";
import { StatusChecker } from "./status-checker.ts";
import { checkMembershipInvariants } from "./invariants.ts";
import { SimulatedEnvironment } from "./simulated-environment.ts";
import { SimulatedMembers } from "./simulated-members.ts";
import { SimulatedOperator } from "./simulated-operator.ts";
import { StoredObjects } from "./stored-objects.ts";

const START_MS = Date.parse("2026-11-01T10:20:30Z");
const ROUND_MS = 1000;
/** An upper bound on the rounds that any scenario needs. In each round, the operator reconciles every object once. */
const MAX_ROUNDS = 600;
/**
 * The number of rounds without a change after which the simulation has settled. A new operator needs one round for each
 * object that is already up to date.
 */
const QUIET_ROUNDS = 7;
const EVENTS = "events.k8s.io/v1/events";

/** Thrown at the failpoint at which the operator is killed. */
class OperatorKilledError extends Error {}

/**
 * A point at which the operator can be killed. It consists of a failpoint, and of the operations that were in progress
 * when the failpoint was reached.
 */
export type KillPoint = `${FailpointName} ${string}`;

/** An in-memory Kubernetes cluster with an operator. The clock advances only between rounds of reconciles. */
export class Simulation {
  readonly clock = new ManualClock();
  readonly kube = new FakeKube();
  readonly objects = new StoredObjects(this.kube.store, { isClient: true });
  readonly members = new SimulatedMembers(() => this.clock.nowMs);
  readonly environment = new SimulatedEnvironment(this.objects, this.members, () => this.clock.nowMs);
  /** A readable record of what happened, for debugging a failure. */
  readonly trace: string[] = [];
  /** The log lines of all operator processes. */
  readonly log: string[] = [];
  /** The kill points that were reached, in the order of their first occurrence. */
  readonly killPoints = new Set<KillPoint>();
  platform = PLATFORM;
  /** A store that is older than this counts as stored by an earlier release. */
  checksStoresSinceMs = START_MS;
  /** The kind and name of every object that has ever existed, by UID. */
  readonly objectNamesByUid = new Map<string, string>();
  /** The number of environment events per round of reconciles. A value of 0.5 means one event in every other round. */
  eventsPerReconcile = 1;
  /**
   * Interference from a third party, which runs before every round. It may take members down while the operator makes a
   * change, so setting it disables the check for concurrent changes.
   */
  disturb: (() => void) | undefined;
  /** A hook that runs before every round, and leaves all invariants in force. */
  beforeReconcile: (() => void) | undefined;
  /**
   * The incarnation whose quorum the test has broken on purpose. An incarnation identifies a cluster's data until the
   * next in-place restore.
   */
  lostIncarnation: string | undefined;
  /** Whether sites are lost and come back. The rules for one cluster then give way to those of the test. */
  hasDisasters = false;
  readonly #siteContents = new Map<string, string>();
  readonly #statusChecker = new StatusChecker();
  readonly #credentialRule = new CredentialRule(this);
  readonly #killAt: KillPoint | undefined;
  /** The metrics of the first operator. */
  readonly metrics = new Registry();
  #operator!: SimulatedOperator;
  #lastChangeVersion = 0;
  #isKilled = false;
  /** The number of environment events that may still run before the next reconcile. */
  #eventBudget = 0;

  private constructor(killAt: KillPoint | undefined) {
    this.#killAt = killAt;
    this.clock.nowMs = START_MS;
    this.kube.store.onChange(({ resource, type, object, version }) => {
      if (resource === EVENTS) return;
      // A site refreshes the time of its last sync for ever.
      const content =
        object.status?.partner &&
        JSON.stringify({
          ...object,
          metadata: object.metadata.generation,
          status: { ...object.status, partner: object.status.partner.role },
        });
      if (content && this.#siteContents.get(object.metadata.uid) === content) return;
      if (content) this.#siteContents.set(object.metadata.uid, content);
      this.#lastChangeVersion = version;
      this.objectNamesByUid.set(object.metadata.uid, `${object.kind} ${object.metadata.name}`);
      this.trace.push(`${type.toLowerCase()} ${object.kind} ${object.metadata.name}`);
    });
  }

  /** Starts a simulation. With `killAt`, the operator is killed once at that point and then restarted. */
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

  /** Replaces the running operator with the release that has the given image. */
  async upgrade(image: string): Promise<void> {
    this.platform = { ...this.platform, image };
    this.#operator.kill();
    this.#operator = await SimulatedOperator.start(this);
  }

  get wasKilled(): boolean {
    return this.#isKilled;
  }

  /** Starts recording kill points, and kills the operator when it reaches the chosen one. */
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

  /** Returns the data of a Secret. */
  readSecret(name: string): SecretData {
    return this.objects.get("secrets", name)["data"] as SecretData;
  }

  /** Patches the spec of cluster x, and runs the simulation until nothing changes. */
  async settle(spec: object = {}): Promise<void> {
    this.objects.patch("clusters", "x", { spec });
    await this.runUntil("the simulation settles", () => true);
  }

  /** Moves the clock forward without firing the timers one by one, and runs the simulation until nothing changes. */
  advanceDays(days: number): Promise<void> {
    this.clock.nowMs += days * DAY_MS;
    this.passTime(0);
    return this.settle();
  }

  /** Alternates between the environment and the operator until `predicate` holds and nothing changes. */
  async runUntil(description: string, predicate: () => boolean): Promise<void> {
    let quietRounds = 0;
    for (let round = 0; round < MAX_ROUNDS && quietRounds < QUIET_ROUNDS; round++) {
      const versionBefore = this.#lastChangeVersion;
      const hadEvents = await this.runRound();
      quietRounds = versionBefore === this.#lastChangeVersion && !hadEvents && predicate() ? quietRounds + 1 : 0;
    }
    if (quietRounds >= QUIET_ROUNDS) return;
    throw new Error(
      `timed out waiting until ${description}; the most recent events:\n${this.trace.slice(-60).join("\n")}`,
    );
  }

  /** Runs the environment and then the operator. Returns whether the environment had an event. */
  async runRound(): Promise<boolean> {
    this.disturb?.();
    this.beforeReconcile?.();
    const hadEvents = this.#stepEnvironment();
    await this.#stepOperator();
    const [invalidWrite] = this.kube.store.invalidWrites;
    if (invalidWrite !== undefined) throw new Error(invalidWrite);
    requireChartRole(this.kube.requestedPermissions);
    checkMembershipInvariants(this);
    this.#credentialRule.check();
    if (!this.hasDisasters) this.#statusChecker.check(this, ROUND_MS);
    this.passTime(ROUND_MS);
    return hadEvents;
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

  /**
   * Describes the operations in the clusters' status, so that the same failpoint in another phase is a separate kill
   * point.
   */
  #currentOperations(): string {
    return this.objects
      .list("clusters")
      .flatMap((object) => (object as unknown as EtcdCluster).status?.operation ?? [])
      .map(({ type, phase, target }) => `${type}/${phase}/${target}`)
      .join(" ");
  }
}
