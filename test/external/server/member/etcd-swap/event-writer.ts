import { KubeFailure, type KubeApi } from "#/test/external/server/api/control-plane/kube-api.ts";

const EVERY_MS = 500;

/**
 * Creates Events until it is disposed. The API server attaches them to leases, and watches them without a cache or
 * bookmarks. A watch on them can therefore resume after a compaction only if there are recent ones.
 */
export function writeEvents(api: KubeApi): Disposable {
  const body = { metadata: { generateName: "tick-" }, involvedObject: { namespace: "default" } };
  return setInterval(() => {
    api.call("POST", "/api/v1/namespaces/default/events", { body }).catch((error: unknown) => {
      if (!(error instanceof KubeFailure && error.isUncertain)) throw error;
    });
  }, EVERY_MS);
}
