/** A resource of the API: where it is listed and watched, and where the API server keeps it in its store. */
export interface WatchedResource {
  readonly name: string;
  readonly path: string;
  readonly registry: string;
}

const watchedResource = (name: string, group = "/api/v1", registry = name): WatchedResource => ({
  name,
  path: `${group}/${name}`,
  registry: `/registry/${registry}/`,
});

/** Everything that the run changes; events have no watch cache, so their watch is one of the store itself. */
export const WATCHED_RESOURCES: readonly WatchedResource[] = [
  watchedResource("pods"),
  watchedResource("nodes", "/api/v1", "minions"),
  watchedResource("configmaps"),
  watchedResource("secrets"),
  watchedResource("events"),
  watchedResource("namespaces"),
  watchedResource("serviceaccounts"),
  watchedResource("services", "/api/v1", "services/specs"),
  watchedResource("deployments", "/apis/apps/v1"),
  watchedResource("replicasets", "/apis/apps/v1"),
  watchedResource("leases", "/apis/coordination.k8s.io/v1"),
];
