import type { ControllerDependencies } from "#/operator/controllers/controller-dependencies.ts";
import { externalSamples } from "#/operator/controllers/backup/backup-sample.ts";
import { EtcdBackupController } from "#/operator/controllers/backup/etcd-backup-controller.ts";
import { EtcdBackupScheduleController } from "#/operator/controllers/backup/etcd-backup-schedule-controller.ts";
import { EtcdClusterController } from "#/operator/controllers/cluster/etcd-cluster-controller.ts";
import { EtcdRestoreController } from "#/operator/controllers/restore/etcd-restore-controller.ts";
import { reconcileStore } from "#/operator/controllers/store/record-store.ts";
import { EtcdUserController } from "#/operator/controllers/user/etcd-user-controller.ts";
import { Informers } from "#/operator/controllers/informers.ts";
import { StepError } from "#/operator/controllers/cluster/steps/step-error.ts";
import { generatePermitKey, PermitSigner } from "#/operator/etcd/permit-signer.ts";
import { ExpiringCache } from "#/operator/kube/expiring-cache.ts";
import { Applier } from "#/operator/kube/applier.ts";
import { EventRecorder } from "#/operator/kube/event-recorder.ts";
import type { KubeClient } from "#/operator/kube/kube-client.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { keyOf } from "#/operator/kube/object-key.ts";
import { ClusterMetrics } from "#/operator/observability/cluster-metrics.ts";
import { operatorLogger } from "#/operator/observability/logger.ts";
import { Registry } from "#/operator/observability/registry.ts";
import type { Platform } from "#/operator/resources/platform.ts";
import type { ManualClock } from "#/test/support/time/manual-clock.ts";
import type { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { MemoryClient } from "#/test/support/fake-kube/memory-client.ts";
import type { SimulatedMembers } from "./simulated-members.ts";

/**
 * Signs the permits that allow pods to start a member. All operator processes share this signer, because Kubernetes
 * stores its key.
 */
const SIGNER = new PermitSigner(generatePermitKey());

/** The environment in which an operator process runs. */
export interface OperatorEnvironment {
  readonly kube: FakeKube;
  readonly members: SimulatedMembers;
  readonly clock: ManualClock;
  /** The operator's platform settings. A different image models a different release. */
  readonly platform: Platform;
  readonly checksStoresSinceMs: number;
  /** The destination of the operator's log lines. */
  readonly log: string[];
}

/** One operator process with the real controllers. Its in-memory state is lost when it is killed. */
export class SimulatedOperator {
  readonly #dependencies: ControllerDependencies;
  readonly #client: MemoryClient;
  readonly #controllers: readonly (readonly [
    kind: "stores" | "clusters" | "backups" | "schedules" | "restores" | "users",
    controller: { reconcile(key: string): Promise<unknown> },
  ])[];

  private constructor(client: MemoryClient, dependencies: ControllerDependencies) {
    this.#client = client;
    this.#dependencies = dependencies;
    this.#controllers = [
      ["stores", { reconcile: (key) => reconcileStore(dependencies, key) }],
      ["clusters", new EtcdClusterController(dependencies)],
      ["backups", new EtcdBackupController(dependencies)],
      ["schedules", new EtcdBackupScheduleController(dependencies)],
      ["restores", new EtcdRestoreController(dependencies)],
      ["users", new EtcdUserController(dependencies)],
    ];
  }

  static async start(
    { kube, members, clock, platform, checksStoresSinceMs, log }: OperatorEnvironment,
    registry = new Registry(),
  ): Promise<SimulatedOperator> {
    const memoryClient = new MemoryClient(kube);
    const client = memoryClient as unknown as KubeClient;
    const informers = new Informers({
      client,
      namespaces: undefined,
      resyncPeriodMs: 1e12,
      clock,
      random: () => 1,
      onProblem: () => {},
    });
    informers.start();
    await informers.synced();
    const dependencies: ControllerDependencies = {
      client,
      informers,
      applier: new Applier(client),
      events: new EventRecorder({ client, clock, instance: "simulated", onDropped: () => {} }),
      members: members.clients,
      requestPeer: members.requestPeer,
      podVersions: new ExpiringCache(Infinity),
      signer: SIGNER,
      platform,
      checksStoresSinceMs,
      clusterMetrics: new ClusterMetrics(registry),
      logger: operatorLogger({ level: "info", format: "text", destination: { write: (line) => log.push(line) } }),
      clock,
      isLeader: () => true,
    };
    dependencies.clusterMetrics.setExternalSampleSource(() => externalSamples(dependencies));
    return new SimulatedOperator(memoryClient, dependencies);
  }

  /** Reconciles every object once, one after the other. Returns the errors that a later reconcile may recover from. */
  async reconcileAll(): Promise<readonly Error[]> {
    const errors: Error[] = [];
    for (const [kind, controller] of this.#controllers) {
      for (const object of this.#dependencies.informers[kind].list()) {
        try {
          await controller.reconcile(keyOf(object));
        } catch (error) {
          if (!(error instanceof KubeError) && !(error instanceof StepError)) throw error;
          errors.push(error);
        }
        await this.#waitForCaches();
      }
    }
    await this.#dependencies.events.flush();
    return errors;
  }

  /** Stops the operator as kill -9 would: none of its pending work takes effect. */
  kill(): void {
    this.#client.close();
    this.#dependencies.informers.stop();
  }

  /** Waits until the informer caches match the store. */
  async #waitForCaches(): Promise<void> {
    do await new Promise((resolve) => setImmediate(resolve));
    while (!this.#client.areWatchesDrained);
  }
}
