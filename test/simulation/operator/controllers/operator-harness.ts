import { setTimeout as sleep } from "node:timers/promises";
import { pino } from "pino";
import { vi } from "vitest";
import { Controllers } from "#/operator/controllers/controllers.ts";
import { Informers } from "#/operator/controllers/informers.ts";
import { generatePermitKey, PermitSigner } from "#/operator/etcd/permit-signer.ts";
import { ExpiringCache } from "#/operator/kube/expiring-cache.ts";
import { Applier } from "#/operator/kube/applier.ts";
import { EventRecorder } from "#/operator/kube/event-recorder.ts";
import { ClusterMetrics } from "#/operator/observability/cluster-metrics.ts";
import { OperatorMetrics } from "#/operator/observability/operator-metrics.ts";
import { Registry } from "#/operator/observability/registry.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { requireChartRole } from "#/test/support/kubernetes/chart-role.ts";
import type { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { KubeHarness } from "#/test/support/fake-kube/kube-harness.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { SimulatedEnvironment } from "./simulated-environment.ts";
import { SimulatedMembers } from "./simulated-members.ts";
import { StoredObjects } from "./stored-objects.ts";

const START_MS = Date.parse("2026-11-01T10:20:30Z");
/** The simulated time between two polls. */
const TICK_MS = 100;
const TIMEOUT_MS = 900_000;
const GRACE_MS = 1000;

/**
 * Runs the complete operator, including its queues, retries and caches, against simulated members and an HTTP API
 * server into which tests inject faults. The clock is simulated.
 */
export class OperatorHarness {
  readonly objects: StoredObjects;
  readonly members: SimulatedMembers;
  readonly environment: SimulatedEnvironment;
  readonly #harness: KubeHarness;
  readonly #running: Controllers[] = [];
  readonly #signer = new PermitSigner(generatePermitKey());

  private constructor(harness: KubeHarness) {
    this.#harness = harness;
    const nowMs = (): number => harness.clock.nowMs;
    this.objects = new StoredObjects(harness.kube.store);
    this.members = new SimulatedMembers(nowMs);
    this.environment = new SimulatedEnvironment(this.objects, this.members, nowMs);
  }

  static async start(): Promise<OperatorHarness> {
    vi.useFakeTimers({ toFake: ["Date"], now: START_MS });
    const harness = await KubeHarness.start();
    harness.clock.nowMs = START_MS;
    const operator = new OperatorHarness(harness);
    await operator.startProcess();
    return operator;
  }

  get kube(): FakeKube {
    return this.#harness.kube;
  }

  get nowMs(): number {
    return this.#harness.clock.nowMs;
  }

  /** Starts an operator process in addition to those that are already running. */
  async startProcess(): Promise<void> {
    const { clock } = this.#harness;
    const client = this.#harness.client();
    const settings = {
      client,
      namespaces: undefined,
      resyncPeriodMs: 600_000,
      clock,
      random: maxJitter,
      onProblem: () => {},
    };
    const controllers = new Controllers(
      {
        client,
        informers: new Informers(settings),
        applier: new Applier(client),
        events: new EventRecorder({ client, clock, instance: "whole", onDropped: () => {} }),
        members: this.members.clients,
        requestPeer: this.members.requestPeer,
        podVersions: new ExpiringCache(Infinity),
        signer: this.#signer,
        platform: PLATFORM,
        clusterMetrics: new ClusterMetrics(new Registry()),
        logger: Object.assign(pino({ level: "silent" }), { with: () => pino({ level: "silent" }) }) as never,
        clock,
        isLeader: () => true,
      },
      { concurrency: 4, metrics: new OperatorMetrics(new Registry()), random: maxJitter },
    );
    this.#running.push(controllers);
    await controllers.start();
  }

  cluster(): EtcdCluster {
    return this.objects.get("clusters", "x") as unknown as EtcdCluster;
  }

  /** Whether cluster x matches its spec, with no operation in progress. */
  get isHealthy(): boolean {
    const { metadata, spec, status } = this.cluster();
    if (!status || status.observedGeneration !== metadata.generation || status.operation) return false;
    const hasAllMembers = status.voters === spec.replicas && status.readyReplicas === spec.replicas;
    return hasAllMembers && findCondition(status.conditions, "Progressing")?.reason === "AsWanted";
  }

  /** Runs the simulation for the given time. */
  async advance(ms: number): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) await this.#tick();
  }

  async runUntil(description: string, predicate: () => boolean): Promise<void> {
    for (const endMs = this.nowMs + TIMEOUT_MS; this.nowMs < endMs; await this.#tick()) if (predicate()) return;
    throw new Error(`timed out waiting until ${description}: ${JSON.stringify(this.cluster().status, undefined, 1)}`);
  }

  async stop(): Promise<void> {
    this.kube.heal();
    const stopped = this.#running.map((controllers) => controllers.stop(GRACE_MS));
    await this.#harness.advanceUntilSettled(Promise.all(stopped));
    await this.#harness.stop();
    vi.useRealTimers();
    requireChartRole(this.kube.requestedPermissions);
  }

  async #tick(): Promise<void> {
    this.environment.step();
    this.#harness.clock.advance(TICK_MS);
    vi.setSystemTime(this.nowMs);
    // The network is real, so allow real time for I/O.
    await sleep(1);
  }
}

/** Replaces the random source, so that every randomized delay has its maximum length. */
function maxJitter(): number {
  return 1;
}
