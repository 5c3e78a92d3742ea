import { must } from "#/server/lib/base/assert.ts";
import { deploymentBody } from "#/test/external/server/api/control-plane/deployment-body.ts";
import type { KubeApi } from "#/test/external/server/api/control-plane/kube-api.ts";
import { SimulatedNodes } from "#/test/external/server/api/control-plane/simulated-nodes.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { stateDifferences, VERSION_LABEL, type DesiredNamespace, type DesiredState } from "./desired-state.ts";
import { ObjectCache } from "./object-cache.ts";
import { deploymentSizes } from "./sizes.ts";

const POLL_MS = 250;
/** A wait fails if no watched object has changed for this long. The controllers' longest backoff is shorter. */
const MAX_STALL_MS = 120_000;
const MAX_WAIT_MS = 3_600_000;

/** The settings of a typical container, which bring a stored pod to about 4 KB. */
const CONTAINER = {
  ports: [{ name: "http", containerPort: 8080 }],
  env: Array.from({ length: 12 }, (_, n) => ({
    name: `SETTING_${String(n)}`,
    value: `https://service-${String(n)}.example/v1`,
  })),
  resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "256Mi" } },
  readinessProbe: { httpGet: { path: "/readyz", port: "http" } },
  livenessProbe: { httpGet: { path: "/livez", port: "http" } },
};

/** The simulated nodes and the deployments that run on them. Each change is complete once `settled` resolves. */
export class Workload implements AsyncDisposable {
  readonly nodes: SimulatedNodes;
  readonly caches: Readonly<Record<"namespaces" | "deployments" | "pods", ObjectCache>>;
  readonly #api: KubeApi;
  readonly #desired = new Map<string, DesiredNamespace>();

  constructor(api: KubeApi, nodeCount: number) {
    this.#api = api;
    this.nodes = new SimulatedNodes(api, nodeCount);
    this.caches = {
      namespaces: new ObjectCache(api, "namespaces"),
      deployments: new ObjectCache(api, "deployments"),
      pods: new ObjectCache(api, "pods", (pod, isDeleted) => this.nodes.observe(pod, isDeleted)),
    };
  }

  get desired(): DesiredState {
    return this.#desired;
  }

  /** Creates a namespace, and waits until the controller manager has made it fit for pods. */
  async createNamespace(name: string): Promise<void> {
    await this.#api.call("POST", "/api/v1/namespaces", { body: { metadata: { name } } });
    this.#desired.set(name, { replicas: new Map(), version: "1" });
    const account = `/api/v1/namespaces/${name}/serviceaccounts?resourceVersion=0`;
    await waitUntil(`${name} has a service account`, async () => (await this.#api.list(account)).items[0], {
      timeoutMs: MAX_STALL_MS,
      everyMs: POLL_MS,
    });
  }

  /** Adds deployments, whose names begin with the prefix, with this many pods in all. */
  async deploy(namespace: string, prefix: string, pods: number): Promise<void> {
    const { replicas: earlier, version } = must(this.#desired.get(namespace));
    const added = deploymentSizes(prefix, pods);
    for (const [name, replicas] of added) {
      const body = deploymentBody(name, { replicas, podLabels: { [VERSION_LABEL]: version }, container: CONTAINER });
      await this.#api.call("POST", deploymentsPath(namespace), { body });
    }
    this.#desired.set(namespace, { replicas: new Map([...earlier, ...added]), version });
  }

  /** Starts a rolling update of every deployment in the namespace. */
  async rollOut(namespace: string, version: string): Promise<void> {
    const { replicas } = must(this.#desired.get(namespace));
    const patch = { spec: { template: { metadata: { labels: { [VERSION_LABEL]: version } } } } };
    for (const name of replicas.keys()) await this.#api.mergePatch(`${deploymentsPath(namespace)}/${name}`, patch);
    this.#desired.set(namespace, { replicas, version });
  }

  async deleteNamespace(name: string): Promise<void> {
    await this.#api.call("DELETE", `/api/v1/namespaces/${name}`);
    this.#desired.delete(name);
  }

  /** Resolves when the cluster has the desired state. Rejects if it stops approaching it. */
  async settled(): Promise<void> {
    let progress = { events: -1, atMs: 0 };
    const poll = (): readonly string[] | undefined => {
      const events = Object.values(this.caches).reduce((sum, { watcher }) => sum + watcher.state.events, 0);
      if (events !== progress.events) progress = { events, atMs: performance.now() };
      const differences = this.#differences();
      return differences.length === 0 || performance.now() - progress.atMs > MAX_STALL_MS ? differences : undefined;
    };
    const differences = await waitUntil("the cluster settles", poll, { timeoutMs: MAX_WAIT_MS, everyMs: POLL_MS });
    if (differences.length > 0) throw new Error(`the cluster makes no progress: ${differences.slice(0, 5).join("; ")}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.nodes.stop();
    for (const cache of Object.values(this.caches)) await cache[Symbol.asyncDispose]();
  }

  #differences(): readonly string[] {
    const { namespaces, deployments, pods } = this.caches;
    return stateDifferences(this.#desired, {
      namespaces: namespaces.objects,
      deployments: deployments.objects,
      pods: pods.objects,
    });
  }
}

function deploymentsPath(namespace: string): string {
  return `/apis/apps/v1/namespaces/${namespace}/deployments`;
}
