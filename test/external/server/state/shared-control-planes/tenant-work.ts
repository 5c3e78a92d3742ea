import { setTimeout as sleep } from "node:timers/promises";
import { KubeFailure, type KubeApi } from "#/test/external/server/api/control-plane/kube-api.ts";

export const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";

/** Creates a ConfigMap that has a finalizer. */
export function createObject(api: KubeApi, name: string, size: number): Promise<unknown> {
  const body = { metadata: { name, finalizers: ["example.com/hold"] }, data: { text: "x".repeat(size) } };
  return api.call("POST", CONFIG_MAPS, { body });
}

/** Marks a ConfigMap for deletion, which makes it larger, and then removes its finalizer. */
export async function deleteObject(api: KubeApi, name: string): Promise<void> {
  await api.call("DELETE", `${CONFIG_MAPS}/${name}`);
  await api.mergePatch(`${CONFIG_MAPS}/${name}`, { metadata: { finalizers: null } });
}

/** Creates a Lease, and returns a function that renews it as a controller does. */
export async function holdLease(api: KubeApi): Promise<(round: number) => Promise<unknown>> {
  await api.call("POST", LEASES, { body: { metadata: { name: "leader" } } });
  return (round) => api.mergePatch(`${LEASES}/leader`, { spec: { leaseTransitions: round } });
}

/** Resolves with the failure of a call to an API server, or with undefined if it succeeds. */
export async function failureOf(call: Promise<unknown>): Promise<KubeFailure | undefined> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error instanceof KubeFailure) return error;
    throw error;
  }
}

/** Runs rounds of work in the background. The returned function stops them, and resolves with their results. */
export function repeat(work: (round: number) => Promise<unknown>, { workers = 1, pauseMs = 0 } = {}) {
  const results = { rounds: 0, failures: [] as KubeFailure[], longestMs: 0 };
  const stopping = new AbortController();
  const running = Array.from({ length: workers }, async () => {
    while (!stopping.signal.aborted) {
      const startMs = performance.now();
      const failure = await failureOf(work(results.rounds++));
      if (failure) results.failures.push(failure);
      results.longestMs = Math.max(results.longestMs, Math.round(performance.now() - startMs));
      await sleep(pauseMs);
    }
  });
  return async (): Promise<typeof results> => {
    stopping.abort();
    await Promise.all(running);
    return results;
  };
}
