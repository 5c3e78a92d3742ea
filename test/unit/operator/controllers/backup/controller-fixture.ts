import { pino } from "pino";
import { vi } from "vitest";
import { armFailpoints } from "#/operator/config/failpoint.ts";
import type { FailpointName } from "#/operator/config/failpoints.ts";
import type { ControllerDependencies } from "#/operator/controllers/controller-dependencies.ts";
import { Informers } from "#/operator/controllers/informers.ts";
import type { JobResult } from "#/operator/types/jobs/job-result.ts";
import { Applier } from "#/operator/kube/applier.ts";
import { ClusterMetrics } from "#/operator/observability/cluster-metrics.ts";
import { Registry } from "#/operator/observability/registry.ts";
import { EventRecorder } from "#/operator/kube/event-recorder.ts";
import { isFault } from "#/operator/kube/kube-error.ts";
import type { WorkResult } from "#/operator/kube/work-queue.ts";
import { FIELD_MANAGER, LABELS } from "#/operator/types/names.ts";
import type { JsonObject, StoredObject } from "#/test/support/fake-kube/json-object.ts";
import { requireChartRole } from "#/test/support/kubernetes/chart-role.ts";
import { KubeHarness, target } from "#/test/support/fake-kube/kube-harness.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";
import { uploadResult } from "#/test/support/backup/upload-result.ts";

/** The resource names, in the fake API server, of the kinds that the controllers under test use. */
export const KINDS = {
  clusters: "kvorum.io/v1alpha1/etcdclusters",
  backups: "kvorum.io/v1alpha1/etcdbackups",
  schedules: "kvorum.io/v1alpha1/etcdbackupschedules",
  limitRanges: "v1/limitranges",
  stores: "kvorum.io/v1alpha1/etcdbackupstores",
  restores: "kvorum.io/v1alpha1/etcdrestores",
  users: "kvorum.io/v1alpha1/etcdusers",
  secrets: "v1/secrets",
  jobs: "batch/v1/jobs",
  pods: "v1/pods",
  claims: "v1/persistentvolumeclaims",
} as const;
const START_MS = Date.parse("2026-11-01T10:20:30Z");
const EVENTS = "events.k8s.io/v1/events";

type Kind = keyof typeof KINDS;

/** The part of a controller that a test calls. */
interface Reconciler {
  reconcile(key: string): Promise<WorkResult | undefined>;
}

/** The result of the last reconcile, and the number of conflicts before the controller settled. */
export interface DriveResult {
  readonly result: WorkResult | undefined;
  readonly conflicts: number;
}

/** A fake API server with an operator's caches, and methods that simulate users, the Job controller and kubelet. */
export class ControllerFixture {
  readonly harness: KubeHarness;
  dependencies!: ControllerDependencies;
  readonly #operators: ControllerDependencies[] = [];
  /** The number of changes to stored objects other than events. A write request that changes nothing is not counted. */
  #changes = 0;

  private constructor(harness: KubeHarness) {
    this.harness = harness;
    harness.kube.store.onChange(({ resource }) => {
      if (resource !== EVENTS) this.#changes++;
    });
  }

  /** Starts the fixture. It also freezes `Date`, because the fake API server stamps objects with the process time. */
  static async start(): Promise<ControllerFixture> {
    vi.useFakeTimers({ toFake: ["Date"], now: START_MS });
    const harness = await KubeHarness.start();
    harness.clock.nowMs = START_MS;
    const fixture = new ControllerFixture(harness);
    await fixture.restart();
    return fixture;
  }

  /** Simulates an operator restart. Only the objects in the API server survive. */
  async restart(): Promise<void> {
    for (const { informers } of this.#operators.splice(0)) informers.stop();
    armFailpoints(undefined);
    this.dependencies = await this.startOperator();
  }

  /** Starts an additional operator next to the existing ones, and returns its dependencies. */
  async startOperator(): Promise<ControllerDependencies> {
    const { clock } = this.harness;
    const client = this.harness.client();
    const informers = new Informers({
      client,
      namespaces: undefined,
      resyncPeriodMs: 1e12,
      clock,
      random: () => 1,
      onProblem: () => {},
    });
    const events = new EventRecorder({ client, clock, instance: "test", onDropped: () => {} });
    informers.start();
    await informers.synced();
    const dependencies = {
      client,
      informers,
      applier: new Applier(client),
      events,
      platform: PLATFORM,
      logger: pino({ level: "silent" }),
      clock,
      isLeader: () => true,
      clusterMetrics: new ClusterMetrics(new Registry()),
    } as unknown as ControllerDependencies;
    this.#operators.push(dependencies);
    return dependencies;
  }

  async stop(): Promise<void> {
    armFailpoints(undefined);
    for (const { informers } of this.#operators) informers.stop();
    await this.harness.stop();
    vi.useRealTimers();
    requireChartRole(this.harness.kube.requestedPermissions);
  }

  get nowMs(): number {
    return this.harness.clock.nowMs;
  }

  /** Creates an object as another client would, including its status if it has one. */
  async put(kind: Kind, object: { readonly metadata: { readonly name: string } }): Promise<StoredObject> {
    const body = structuredClone(object) as unknown as JsonObject;
    const { name } = object.metadata;
    const objectTarget = target(KINDS[kind], "ns", name);
    this.harness.kube.store.create(objectTarget, body, { manager: "somebody", isStatus: false });
    if (body["status"] !== undefined) this.setStatus(kind, name, body["status"] as JsonObject);
    await this.waitForCaches();
    return this.get(kind, name);
  }

  /** Patches an object as another client would. */
  async patch(kind: Kind, name: string, patch: JsonObject): Promise<void> {
    const objectTarget = target(KINDS[kind], "ns", name);
    this.harness.kube.store.mergePatch(objectTarget, patch, { manager: "somebody", isStatus: false });
    await this.waitForCaches();
  }

  setStatus(kind: Kind, name: string, status: JsonObject): void {
    const objectTarget = target(KINDS[kind], "ns", name);
    this.harness.kube.store.mergePatch(objectTarget, { status }, { manager: "somebody", isStatus: true });
  }

  async delete(kind: Kind, name: string): Promise<void> {
    this.harness.kube.store.delete(target(KINDS[kind], "ns", name), {});
    await this.waitForCaches();
  }

  get(kind: Kind, name: string): StoredObject {
    return this.harness.kube.store.get(target(KINDS[kind], "ns", name));
  }

  find(kind: Kind, name: string): StoredObject | undefined {
    return this.harness.kube.store.find(target(KINDS[kind], "ns", name));
  }

  names(kind: Kind): readonly string[] {
    return this.harness.kube.store
      .list({ resource: KINDS[kind], namespace: "ns" })
      .map(({ metadata }) => metadata.name);
  }

  status(kind: Kind, name: string): JsonObject {
    return (this.get(kind, name)["status"] ?? {}) as JsonObject;
  }

  /** Returns a condition in the form `status reason`. */
  condition(kind: Kind, name: string, type: string): string {
    const conditions = (this.status(kind, name)["conditions"] ?? []) as readonly Readonly<Record<string, string>>[];
    const found = conditions.find((condition) => condition["type"] === type);
    return `${found?.["status"] ?? "-"} ${found?.["reason"] ?? "-"}`;
  }

  /** Returns the events so far as `reason: note`, except those that only report changed conditions. */
  async events(): Promise<readonly string[]> {
    await this.dependencies.events.flush();
    const events = this.harness.kube.store.list({ resource: EVENTS, namespace: "ns" });
    return events
      .filter((event) => event["action"] !== "SetCondition")
      .map((event) => `${String(event["reason"])}: ${String(event["note"])}`);
  }

  /** Returns the reason of each event that `events` returns. */
  async reasons(): Promise<readonly string[]> {
    return (await this.events()).map((text) => text.split(":")[0] ?? "");
  }

  /** The number of write requests that the API server has received for objects other than events. */
  get writes(): number {
    return this.harness.kube.writes.filter(({ resource }) => resource !== EVENTS).length;
  }

  /** Reconciles until a reconcile changes no object, as the work queue would. Retries after a conflict. */
  async drive(controller: Reconciler, key: string): Promise<DriveResult> {
    let conflicts = 0;
    for (let round = 0; round < 60; round++) {
      const before = this.#changes;
      try {
        const result = await controller.reconcile(key);
        await this.waitForCaches();
        // Flush the events, because a request that is in flight when a test advances the clock would appear to take
        // hours.
        await this.dependencies.events.flush();
        if (this.#changes === before) return { result, conflicts };
      } catch (error) {
        if (!isFault(error, "Conflict")) throw error;
        conflicts++;
        await this.waitForCaches();
      }
    }
    throw new Error("the controller did not settle");
  }

  /** Reconciles until the failpoint simulates a crash. Then restarts the operator and reconciles until it settles. */
  async crashAt(
    point: FailpointName,
    createController: (dependencies: ControllerDependencies) => Reconciler,
    key: string,
  ): Promise<DriveResult> {
    armFailpoints(`${point}:error`);
    let crashMessage = "";
    try {
      await this.drive(createController(this.dependencies), key);
    } catch (error) {
      crashMessage = String(error);
    }
    if (!crashMessage.includes(point))
      throw new Error(`the controller did not reach failpoint ${point}: ${crashMessage}`);
    await this.restart();
    return this.drive(createController(this.dependencies), key);
  }

  /** Makes the first attempt of every patch, update and delete fail with a conflict, except for events. */
  conflictOnce(): void {
    const attemptedWrites = new Set<string>();
    this.harness.kube.fail(({ verb, resource, name, subresource }) => {
      if (verb !== "patch" && verb !== "update" && verb !== "delete") return undefined;
      if (resource === EVENTS) return undefined;
      const writeKey = `${verb} ${resource} ${name ?? ""} ${subresource ?? ""} ${String(this.harness.kube.store.version)}`;
      if (attemptedWrites.has(writeKey)) return undefined;
      attemptedWrites.add(writeKey);
      return { kind: "status", code: 409, reason: "Conflict" };
    });
  }

  /** Waits until the caches match the objects in the API server. */
  async waitForCaches(): Promise<void> {
    await this.harness.until("the caches", () =>
      (Object.keys(KINDS) as Kind[]).every((kind) => {
        const isWatched = (object: StoredObject): boolean =>
          KINDS[kind].startsWith("kvorum.io/") ||
          kind === "limitRanges" ||
          object.metadata.labels?.[LABELS.managedBy] === FIELD_MANAGER;
        const stored = this.harness.kube.store.list({ resource: KINDS[kind], namespace: undefined }).filter(isWatched);
        const cached = new Set(
          this.dependencies.informers[kind].list().map(({ metadata }) => metadata.resourceVersion),
        );
        return cached.size === stored.length && stored.every(({ metadata }) => cached.has(metadata.resourceVersion));
      }),
    );
  }

  /**
   * Creates a Job's pod with the given container state, as the Job controller and kubelet would, and returns its name.
   */
  async addJobPod(job: string, container: JsonObject, extra: JsonObject = {}): Promise<string> {
    const { metadata } = this.get("jobs", job);
    const name = `${job}-${String(this.names("pods").length).padStart(5, "z")}`;
    const owner = { apiVersion: "batch/v1", kind: "Job", name: job, uid: metadata.uid, controller: true };
    await this.put("pods", {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name, labels: metadata.labels ?? {}, ownerReferences: [owner] },
      status: { containerStatuses: [{ name: "upload", state: container }], ...extra },
    } as never);
    return name;
  }

  /** Creates a terminated pod for a Job, with the given result as its termination message. */
  addFinishedJobPod(job: string, result: JobResult | string, exitCode = 1): Promise<string> {
    const message = typeof result === "string" ? result : `${JSON.stringify(result)}\n`;
    const code = typeof result === "string" ? exitCode : result.ok ? 0 : 1;
    const phase = code === 0 ? "Succeeded" : "Failed";
    return this.addJobPod(
      job,
      { terminated: { exitCode: code, reason: code === 0 ? "Completed" : "Error", message } },
      { phase },
    );
  }

  /** Marks a Job as complete or failed, as the Job controller would. */
  async finishJob(job: string, type: "Complete" | "Failed", reason = type as string, failed = 0): Promise<void> {
    const lastTransitionTime = new Date(this.nowMs).toISOString();
    this.setStatus("jobs", job, {
      failed,
      conditions: [{ type, status: "True", reason, message: "as the test wants it", lastTransitionTime }],
    });
    await this.waitForCaches();
  }
}

/** Returns the Job result of a successful upload. */
export function successfulUpload(
  backup: string,
  clusterUid: string,
  overrides: { readonly completedAt?: string } = {},
): JobResult {
  return uploadResult({
    key: `ns/x/${clusterUid}/${backup}/snapshot.db`,
    clusterName: "x",
    clusterUID: clusterUid,
    backupName: backup,
    clusterID: "cdf818194e3a8c32",
    memberID: "8e9e05c52164694d",
    endpoint: "http://x-2.x-peers.ns.svc:2379",
    hashKV: 4_294_967_295,
    startedAt: "2026-11-01T10:00:00.123Z",
    completedAt: "2026-11-01T10:00:05.456Z",
    verifiedAt: "2026-11-01T10:00:07.789Z",
    ...overrides,
  });
}

/** Returns the status of a healthy three-member cluster whose leader is x-1. */
export function healthyStatus(): JsonObject {
  return {
    observedGeneration: 1,
    clusterID: "cdf818194e3a8c32",
    replicas: 3,
    readyReplicas: 3,
    voters: 3,
    members: [member("x-0", "Follower", 990), member("x-1", "Leader", 992), member("x-2", "Follower", 991)],
    conditions: [trueCondition("Available"), trueCondition("QuorumHealthy")],
  };
}

function member(name: string, role: string, raftIndex: number): JsonObject {
  return { name, role, phase: "Running", healthy: true, raftIndex };
}

function trueCondition(type: string): JsonObject {
  return { type, status: "True", reason: type, message: type, lastTransitionTime: "2026-11-01T09:00:00Z" };
}
