import type { JsonObject, StoredObject } from "#/test/support/fake-kube/json-object.ts";
import type { Writer } from "#/test/support/fake-kube/managed-fields.ts";
import type { ObjectStore, Target } from "#/test/support/fake-kube/object-store.ts";

/** The only namespace in a simulation. */
export const NAMESPACE = "ns";

/** The API resource of each kind in a simulation. */
export const RESOURCES = {
  clusters: "kvorum.io/v1alpha1/etcdclusters",
  backups: "kvorum.io/v1alpha1/etcdbackups",
  schedules: "kvorum.io/v1alpha1/etcdbackupschedules",
  stores: "kvorum.io/v1alpha1/etcdbackupstores",
  restores: "kvorum.io/v1alpha1/etcdrestores",
  users: "kvorum.io/v1alpha1/etcdusers",
  statefulSets: "apps/v1/statefulsets",
  deployments: "apps/v1/deployments",
  jobs: "batch/v1/jobs",
  pods: "v1/pods",
  claims: "v1/persistentvolumeclaims",
  services: "v1/services",
  configMaps: "v1/configmaps",
  serviceAccounts: "v1/serviceaccounts",
  secrets: "v1/secrets",
  certificates: "cert-manager.io/v1/certificates",
  limitRanges: "v1/limitranges",
  networkPolicies: "networking.k8s.io/v1/networkpolicies",
  disruptionBudgets: "policy/v1/poddisruptionbudgets",
} as const;

/** Adds Events, which `RESOURCES` omits because they record a cluster's history and are not part of its state. */
const RESOURCES_WITH_EVENTS = { ...RESOURCES, events: "events.k8s.io/v1/events" } as const;

/** The short name of a kind in a simulation. */
export type Resource = keyof typeof RESOURCES_WITH_EVENTS;

/** Reads and writes objects on behalf of users, Kubernetes controllers and kubelets. The operator does not use it. */
export class StoredObjects {
  readonly store: ObjectStore;
  readonly #writer: Writer;

  /** With `isClient`, the writes must pass the CRDs' schemas. */
  constructor(store: ObjectStore, { isClient = false } = {}) {
    this.store = store;
    this.#writer = { manager: "somebody", isStatus: false, isClient };
  }

  list(kind: Resource): readonly StoredObject[] {
    return this.store.list({ resource: RESOURCES_WITH_EVENTS[kind], namespace: NAMESPACE });
  }

  find(kind: Resource, name: string): StoredObject | undefined {
    return this.store.find(targetOf(kind, name));
  }

  get(kind: Resource, name: string): StoredObject {
    return this.store.get(targetOf(kind, name));
  }

  create(kind: Resource, object: object): StoredObject {
    const body = structuredClone(object) as JsonObject;
    const { name = "" } = body["metadata"] as { readonly name?: string };
    return this.store.create(targetOf(kind, name), body, this.#writer);
  }

  patch(kind: Resource, name: string, patch: object): void {
    const body = structuredClone(patch) as JsonObject;
    this.store.mergePatch(targetOf(kind, name), body, this.#writer);
  }

  setStatus(kind: Resource, name: string, status: object): void {
    const body = structuredClone({ status }) as JsonObject;
    this.store.mergePatch(targetOf(kind, name), body, { ...this.#writer, isStatus: true });
  }

  delete(kind: Resource, name: string): void {
    this.store.delete(targetOf(kind, name), {});
  }
}

function targetOf(kind: Resource, name: string): Target {
  const resource = RESOURCES_WITH_EVENTS[kind];
  const apiVersion = resource.slice(0, resource.lastIndexOf("/"));
  return { resource, apiVersion, namespace: NAMESPACE, name, subresource: undefined };
}
