import { setTimeout as sleep } from "node:timers/promises";
import { KubeFailure, type KubeApi, type KubeObject } from "./kube-api.ts";
import { PodLedger } from "./pod-ledger.ts";

const LEASE_RENEWAL_MS = 10_000;
const LEASE_SECONDS = 40;
const READINESS_CHECK_MS = 2000;
const RETRY_PAUSE_MS = 200;
/** The maximum number of pods that are processed at once. The others wait. */
const MAX_CONCURRENT_PODS = 32;
const NOT_FOUND = 404;
const CONFLICT = 409;
const LEASES_PATH = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

/**
 * Simulates nodes that have no machine. They renew their leases, report each pod that is bound to them as running, and
 * complete the deletion of terminating pods. The ledger records the acknowledged changes.
 */
export class SimulatedNodes {
  readonly ledger = new PodLedger();
  /** The nodes that `keepReady` has found not ready. */
  readonly recovered = new Set<string>();
  readonly #api: KubeApi;
  readonly #names: readonly string[];
  readonly #pods = new Map<string, KubeObject>();
  readonly #queuedUids = new Set<string>();
  #activeSyncs = 0;
  #isStopped = false;
  #leaseRenewalLoop: Promise<void> = Promise.resolve();
  #readinessLoop: Promise<void> = Promise.resolve();

  constructor(api: KubeApi, count: number) {
    this.#api = api;
    this.#names = Array.from({ length: count }, (_, n) => `simulated-${String(n).padStart(2, "0")}`);
  }

  async start(): Promise<void> {
    for (const name of this.#names) {
      await this.#retry(() => this.#api.call("POST", "/api/v1/nodes", { body: nodeBody(name) }), CONFLICT);
      const body = { metadata: { name }, spec: leaseSpec(name) };
      await this.#retry(() => this.#api.call("POST", LEASES_PATH, { body }), CONFLICT);
    }
    this.#leaseRenewalLoop = this.#renewLeases();
  }

  /**
   * From now on, reports nodes and running pods as ready again, as a kubelet does. The controller manager marks them as not
   * ready if a fault keeps it from seeing a node's renewals.
   */
  keepReady(): void {
    this.#readinessLoop = this.#reportReadiness();
  }

  /** Stops starting new work, and resolves when the work in progress has finished. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#leaseRenewalLoop, this.#readinessLoop]);
    while (this.#activeSyncs > 0) await sleep(RETRY_PAUSE_MS);
  }

  /** Records the latest state of a pod, as reported by the pod watcher. */
  observe(pod: KubeObject, isDeleted: boolean): void {
    const { uid } = pod.metadata;
    if (isDeleted) {
      this.#pods.delete(uid);
      return;
    }
    this.#pods.set(uid, pod);
    if (requiredAction(pod) !== "nothing") this.#queuedUids.add(uid);
    this.#processQueue();
  }

  #processQueue(): void {
    for (const uid of this.#queuedUids) {
      if (this.#activeSyncs >= MAX_CONCURRENT_PODS || this.#isStopped) return;
      this.#queuedUids.delete(uid);
      const pod = this.#pods.get(uid);
      if (pod) void this.#syncPod(pod);
    }
  }

  async #syncPod(pod: KubeObject): Promise<void> {
    this.#activeSyncs++;
    try {
      const action = requiredAction(pod);
      if (action === "start") await this.#startPod(pod);
      else if (action === "delete") await this.#deletePod(pod);
    } catch (error) {
      if (!(error instanceof KubeFailure)) throw error;
      // A pod that was deleted or replaced needs no action. After any other failure, retry with the pod's latest state.
      if (error.status !== NOT_FOUND && error.status !== CONFLICT) {
        await sleep(RETRY_PAUSE_MS);
        if (this.#pods.has(pod.metadata.uid)) this.#queuedUids.add(pod.metadata.uid);
      }
    } finally {
      this.#activeSyncs--;
      this.#processQueue();
    }
  }

  async #startPod(pod: KubeObject): Promise<void> {
    const { uid } = pod.metadata;
    const patched = await this.#api.mergePatch(`${podPath(pod)}/status`, {
      metadata: { uid },
      status: runningStatus(),
    });
    this.ledger.recordRunning(uid, patched.metadata.name);
  }

  async #deletePod(pod: KubeObject): Promise<void> {
    const { uid, name } = pod.metadata;
    this.ledger.recordDeleting(uid, name);
    const body = { apiVersion: "v1", kind: "DeleteOptions", gracePeriodSeconds: 0, preconditions: { uid } };
    await this.#api.call("DELETE", podPath(pod), { body });
    this.ledger.recordDeleted(uid, name);
  }

  async #renewLeases(): Promise<void> {
    for (let round = 0; !this.#isStopped; round++) {
      for (const name of this.#names) {
        if (this.#isStopped) return;
        // The pause includes the renewal, so that the rate does not depend on the store's latency.
        const pause = sleep(LEASE_RENEWAL_MS / this.#names.length);
        // A failed renewal is retried in the next round. A node is considered lost only after several failures.
        await this.#api.mergePatch(`${LEASES_PATH}/${name}`, { spec: leaseSpec(name) }).catch(() => undefined);
        await pause;
      }
    }
  }

  async #reportReadiness(): Promise<void> {
    for (; !this.#isStopped; await sleep(READINESS_CHECK_MS)) {
      try {
        for (const { metadata } of (await this.#api.list("/api/v1/nodes")).items.filter(isNotReady)) {
          this.recovered.add(metadata.name);
          await this.#api.mergePatch(`/api/v1/nodes/${metadata.name}/status`, { status: nodeStatus() });
        }
        for (const pod of [...this.#pods.values()].filter(isNotReady)) await this.#startPod(pod);
      } catch (error) {
        if (!(error instanceof KubeFailure)) throw error;
      }
    }
  }

  async #retry(call: () => Promise<unknown>, acceptedStatus: number): Promise<void> {
    for (;;) {
      try {
        await call();
        return;
      } catch (error) {
        if (error instanceof KubeFailure && error.status === acceptedStatus) return;
        if (this.#isStopped) throw error;
        await sleep(RETRY_PAUSE_MS);
      }
    }
  }
}

function requiredAction({ metadata, spec, status }: KubeObject): "start" | "delete" | "nothing" {
  if (spec?.nodeName === undefined) return "nothing";
  if (metadata.deletionTimestamp !== undefined) return "delete";
  return status?.phase === "Running" ? "nothing" : "start";
}

function isNotReady({ metadata, status }: KubeObject): boolean {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  return metadata.deletionTimestamp === undefined && ready !== undefined && ready.status !== "True";
}

function podPath({ metadata }: KubeObject): string {
  return `/api/v1/namespaces/${metadata.namespace ?? ""}/pods/${metadata.name}`;
}

function nodeBody(name: string): unknown {
  return { metadata: { name, labels: { "kubernetes.io/hostname": name } }, status: nodeStatus() };
}

function nodeStatus(): unknown {
  const resources = { cpu: "64", memory: "256Gi", pods: "110" };
  const now = new Date().toISOString();
  const ready = { type: "Ready", status: "True", reason: "KubeletReady", message: "simulated" };
  return {
    capacity: resources,
    allocatable: resources,
    conditions: [{ ...ready, lastHeartbeatTime: now, lastTransitionTime: now }],
  };
}

function leaseSpec(holderIdentity: string): unknown {
  const renewTime = new Date().toISOString().replace("Z", "000Z");
  return { holderIdentity, leaseDurationSeconds: LEASE_SECONDS, renewTime };
}

function runningStatus(): unknown {
  const now = new Date().toISOString();
  const types = ["Initialized", "Ready", "ContainersReady", "PodScheduled"];
  const container = { name: "main", image: "simulated", imageID: "simulated", ready: true, restartCount: 0 };
  return {
    phase: "Running",
    startTime: now,
    podIP: "192.0.2.10",
    conditions: types.map((type) => ({ type, status: "True", lastTransitionTime: now })),
    containerStatuses: [{ ...container, started: true, state: { running: { startedAt: now } } }],
  };
}
