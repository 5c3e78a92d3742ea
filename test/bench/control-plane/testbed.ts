import {
  restartApiServer,
  startControlPlane,
  type ControlPlane,
  type ControlPlaneOptions,
} from "#/test/external/server/api/control-plane/start-control-plane.ts";
import type { Counters } from "./counters.ts";
import { parseStoreRequests } from "./store-requests.ts";
import { Workload } from "./workload.ts";

/** A kubelet probes the API server's readiness this often, and the API server then checks its store. */
const PROBE_EVERY_MS = 1000;

const FLAGS = {
  // Otherwise a stopping API server waits for its clients' watches until it is killed.
  apiServer: ["--shutdown-watch-termination-grace-period=2s", "--shutdown-send-retry-after"],
  // A slow restart of the API server must not mark the nodes as lost, because that would add work for only one store.
  controllerManager: ["--node-monitor-grace-period=10m"],
};

/** A running control plane with its workload. */
export class Testbed {
  readonly plane: ControlPlane;
  readonly workload: Workload;
  /** The store requests of the API server's earlier processes. */
  #earlierRequests: Counters = [];

  private constructor(plane: ControlPlane, workload: Workload) {
    this.plane = plane;
    this.workload = workload;
  }

  /** Starts a control plane that stops with `cleanUp`, and resolves once its API server is ready. */
  static async start(options: ControlPlaneOptions, nodeCount: number, cleanUp: AsyncDisposableStack): Promise<Testbed> {
    const plane = await startControlPlane({ ...options, flags: FLAGS });
    const { api, apiServer, controllerManager, scheduler } = plane;
    for (const program of [apiServer, controllerManager, scheduler]) cleanUp.defer(() => program.stop());
    cleanUp.defer(() => api.close());
    // Probes fail during the restart. The store's failures are taken from the metrics.
    cleanUp.adopt(
      setInterval(() => void api.text("GET", "/readyz").catch(() => ""), PROBE_EVERY_MS),
      clearInterval,
    );
    return new Testbed(plane, cleanUp.use(new Workload(api, nodeCount)));
  }

  /** Returns the API server's counters of its store requests since its first start. */
  async storeRequests(): Promise<Counters> {
    return [...this.#earlierRequests, ...parseStoreRequests(await this.plane.api.text("GET", "/metrics"))];
  }

  async restartApiServer(): Promise<void> {
    this.#earlierRequests = await this.storeRequests();
    await restartApiServer(this.plane);
  }
}
