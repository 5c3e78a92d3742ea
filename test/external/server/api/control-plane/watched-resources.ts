/** An API resource, with the path to list and watch it and its key prefix in the API server's store. */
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

/** The resources that the run changes. Events have no watch cache, so a watch on them goes directly to the store. */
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
