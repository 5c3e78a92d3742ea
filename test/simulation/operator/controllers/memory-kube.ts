import { isDeepStrictEqual } from "node:util";
import { KubeError } from "../../../../operator/kube/kube-error.ts";
import type {
  DeleteOptions,
  KubeClient,
  ObjectList,
  Selection,
  WatchEvent,
} from "../../../../operator/kube/kube-client.ts";
import type { KubeObject, DesiredKubeObject } from "../../../../operator/kube/kube-object.ts";
import type { ObjectKey } from "../../../../operator/kube/object-key.ts";
import type { ResourceKind } from "../../../../operator/kube/resource-kind.ts";
import { statusFault } from "../../../../operator/kube/status-fault.ts";
import { FIELD_MANAGER } from "../../../../operator/types/names.ts";
import type { JsonObject, StoredObject } from "../../../support/fake-kube/json-object.ts";
import { evict } from "../../../support/fake-kube/eviction.ts";
import { ObjectStore, StatusError, type Change, type Target } from "../../../support/fake-kube/object-store.ts";
import { matchesLabelSelector } from "../../../support/fake-kube/request-target.ts";
import { DEAD_KUBELET } from "./simulated-jobs.ts";

/** A write that is about to be executed. */
export interface KubeWrite {
  readonly verb: "create" | "dry-run" | "update" | "patch" | "apply" | "delete";
  readonly kind: string;
  readonly name: string;
}

/**
 * A connection to the API server. Closing it models a killed process, which receives no events and whose requests never
 * arrive.
 */
export interface Connection {
  readonly client: KubeClient;
  readonly close: () => void;
}

/**
 * An in-memory API server whose client operates directly on the stored objects. Other tests cover the HTTP layer.
 * Skipping it lets these tests run thousands of operator processes in seconds.
 */
export class MemoryKube {
  readonly store = new ObjectStore();
  /** A hook that runs before each write. If it returns an error, the write fails with that error. */
  refuse: (write: KubeWrite) => KubeError | undefined = () => undefined;
  /** The permissions that requests have needed, in RBAC terms, such as `patch kvorum.io/etcdclusters/status`. */
  readonly requestedPermissions = new Set<string>();
  /** The permissions that the operator lacks, in the same terms. */
  readonly deniedPermissions = new Set<string>();
  readonly #watches = new Set<Watch>();

  constructor() {
    this.store.onChange((change) => {
      for (const watch of this.#watches) watch.enqueue(change);
    });
  }

  /** Whether every watch has delivered all of its events. */
  get areWatchesDrained(): boolean {
    return [...this.#watches].every(({ isEmpty }) => isEmpty);
  }

  connect(): Connection {
    const connectionState = { isClosed: false };
    const client = new MemoryClient(this, connectionState, this.#watches);
    return {
      client: client as unknown as KubeClient,
      close: () => {
        connectionState.isClosed = true;
      },
    };
  }
}

/** The subset of the operator's Kubernetes client that the controllers use. */
class MemoryClient {
  readonly #kube: MemoryKube;
  readonly #connectionState: { isClosed: boolean };
  readonly #watches: Set<Watch>;

  constructor(kube: MemoryKube, connectionState: { isClosed: boolean }, watches: Set<Watch>) {
    this.#kube = kube;
    this.#connectionState = connectionState;
    this.#watches = watches;
  }

  async get(kind: ResourceKind, key: ObjectKey): Promise<StoredObject> {
    this.#recordPermission("get", kind);
    return this.#request(() => this.#kube.store.get(targetOf(kind, key)));
  }

  async find(kind: ResourceKind, key: ObjectKey): Promise<StoredObject | undefined> {
    this.#recordPermission("get", kind);
    return this.#request(() => this.#kube.store.find(targetOf(kind, key)));
  }

  async list<T extends KubeObject>(kind: ResourceKind<T>, selection: Selection = {}): Promise<ObjectList<T>> {
    this.#recordPermission("list", kind);
    return this.#request(() => {
      const { store } = this.#kube;
      const items = store.list({ resource: resourceOf(kind), namespace: selection.namespace });
      const selected = items.filter(({ metadata }) =>
        matchesLabelSelector(metadata.labels ?? {}, selection.labelSelector ?? null),
      );
      return { items: selected as unknown as readonly T[], resourceVersion: String(store.version) };
    });
  }

  async listFirst<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection,
    limit: number,
  ): Promise<readonly T[]> {
    return (await this.list(kind, selection)).items.slice(0, limit);
  }

  async *watch<T extends KubeObject>(
    kind: ResourceKind<T>,
    { resourceVersion, labelSelector }: Selection & { readonly resourceVersion: string },
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent<T>, void, undefined> {
    this.#recordPermission("watch", kind);
    const watch = new Watch(resourceOf(kind), labelSelector ?? null);
    for (const change of this.#kube.store.since(Number(resourceVersion))) watch.enqueue(change);
    this.#watches.add(watch);
    signal.addEventListener("abort", () => watch.end());
    try {
      for (let event = await watch.next(); event && !this.#connectionState.isClosed; event = await watch.next())
        yield event as unknown as WatchEvent<T>;
    } finally {
      this.#watches.delete(watch);
    }
  }

  async create(kind: ResourceKind, object: DesiredKubeObject): Promise<StoredObject> {
    const { namespace = "", name = "" } = object.metadata ?? {};
    this.#recordPermission("create", kind);
    return this.#write("create", kind, name, (store) => {
      const body = { apiVersion: kind.apiVersion, kind: kind.kind, ...object } as JsonObject;
      return store.create(targetOf(kind, { namespace, name }), body, OPERATOR_WRITER);
    });
  }

  async dryRunCreate(kind: ResourceKind, object: DesiredKubeObject): Promise<void> {
    const { namespace = "", name = "" } = object.metadata ?? {};
    this.#recordPermission("create", kind);
    await this.#write("dry-run", kind, name, (store) => {
      if (store.find(targetOf(kind, { namespace, name })))
        throw new StatusError(409, "AlreadyExists", `${name} exists`);
    });
  }

  async mergePatch(
    kind: ResourceKind,
    key: ObjectKey & { readonly subresource?: string },
    patch: unknown,
  ): Promise<StoredObject> {
    const writer = { ...OPERATOR_WRITER, isStatus: key.subresource === "status" };
    this.#recordPermission("patch", kind, key.subresource);
    return this.#write("patch", kind, key.name, (store) =>
      store.mergePatch(targetOf(kind, key), structuredClone(patch) as JsonObject, writer),
    );
  }

  async apply(kind: ResourceKind, object: DesiredKubeObject): Promise<StoredObject> {
    const { namespace = "", name = "" } = object.metadata ?? {};
    // Applying an object that does not exist needs both the patch and the create permission.
    this.#recordPermission("patch", kind);
    if (!this.#kube.store.find(targetOf(kind, { namespace, name }))) this.#recordPermission("create", kind);
    return this.#write("apply", kind, name, (store) => {
      const body = { apiVersion: kind.apiVersion, kind: kind.kind, ...object } as JsonObject;
      rejectClaimTemplateChange(store.find(targetOf(kind, { namespace, name })), body);
      return store.apply(targetOf(kind, { namespace, name }), body, OPERATOR_WRITER).object;
    });
  }

  async delete(kind: ResourceKind, key: ObjectKey, options: DeleteOptions = {}): Promise<void> {
    const { preconditions, propagation, gracePeriodSeconds } = options;
    const required = (preconditions ?? {}) as unknown as JsonObject;
    this.#recordPermission("delete", kind);
    await this.#write("delete", kind, key.name, (store) => {
      const target = targetOf(kind, key);
      const setFinalizers = (finalizers: string[]) =>
        store.mergePatch(target, { metadata: { ...required, finalizers } }, { manager: "kubernetes", isStatus: false });
      if (propagation === "Orphan") setFinalizers(["orphan"]);
      if (propagation === "Foreground" && ownsStrandedPod(store, key)) setFinalizers(["foregroundDeletion"]);
      return gracePeriodSeconds === 0 ? setFinalizers([]) : store.delete(target, required);
    });
  }

  async evict(kind: ResourceKind, key: ObjectKey, preconditions: object): Promise<void> {
    this.#recordPermission("create", kind, "eviction");
    const body = { deleteOptions: { preconditions } } as unknown as JsonObject;
    await this.#write("delete", kind, key.name, (store) => evict(store, targetOf(kind, key), body));
  }

  #recordPermission(verb: string, { apiVersion, plural }: ResourceKind, subresource?: string): void {
    const group = apiVersion.includes("/") ? apiVersion.split("/")[0] : "core";
    const permission = [`${verb} ${group ?? ""}`, plural, ...(subresource === undefined ? [] : [subresource])].join(
      "/",
    );
    this.#kube.requestedPermissions.add(permission);
    if (this.#kube.deniedPermissions.has(permission))
      throw new KubeError({ kind: "Forbidden" }, `cannot ${permission}`);
  }

  async #write<T>(
    verb: KubeWrite["verb"],
    { kind }: ResourceKind,
    name: string,
    operation: (store: ObjectStore) => T,
  ): Promise<T> {
    return this.#request(() => {
      const refusal = this.#kube.refuse({ verb, kind, name });
      if (refusal) throw refusal;
      return operation(this.#kube.store);
    });
  }

  async #request<T>(operation: () => T): Promise<T> {
    // A request from a killed process never arrives and never gets a response.
    if (this.#connectionState.isClosed) return new Promise<never>(() => {});
    try {
      return operation();
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      const { code, reason, message } = error;
      throw new KubeError(statusFault(code, { reason, message }, undefined), message, { status: code });
    }
  }
}

function rejectClaimTemplateChange(live, applied) {
  const [before, after] = [live, applied].map((object) => object?.spec?.volumeClaimTemplates);
  if (before && !isDeepStrictEqual(before, after))
    throw new StatusError(422, "Invalid", "volumeClaimTemplates is immutable");
}

const OPERATOR_WRITER = { manager: FIELD_MANAGER, isStatus: false } as const;

/** A watch and its queue of undelivered events. */
class Watch {
  readonly #resource: string;
  readonly #selector: string | null;
  readonly #events: { readonly type: string; readonly object: StoredObject }[] = [];
  #wake: (() => void) | undefined;
  #isEnded = false;

  constructor(resource: string, selector: string | null) {
    this.#resource = resource;
    this.#selector = selector;
  }

  get isEmpty(): boolean {
    return this.#events.length === 0;
  }

  enqueue({ resource, type, object }: Change): void {
    if (resource !== this.#resource) return;
    const isSelected = matchesLabelSelector(object.metadata.labels ?? {}, this.#selector);
    if (isSelected) this.#events.push({ type, object });
    else if (type === "MODIFIED") this.#events.push({ type: "DELETED", object });
    this.#wake?.();
  }

  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  async next(): Promise<{ readonly type: string; readonly object: StoredObject } | undefined> {
    while (this.#events.length === 0 && !this.#isEnded) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return this.#isEnded ? undefined : this.#events.shift();
  }
}

function resourceOf({ apiVersion, plural }: ResourceKind): string {
  return `${apiVersion}/${plural}`;
}

function targetOf(kind: ResourceKind, { namespace, name, subresource }: ObjectKey & { subresource?: string }): Target {
  return { resource: resourceOf(kind), apiVersion: kind.apiVersion, namespace, name, subresource };
}

/** Checks whether a foreground deletion of the Job would wait for a pod on a dead node. */
function ownsStrandedPod(store: ObjectStore, { namespace, name }: ObjectKey): boolean {
  return store
    .list({ resource: "v1/pods", namespace })
    .some(
      ({ metadata }) => metadata.ownerReferences?.[0]?.name === name && metadata.finalizers?.includes(DEAD_KUBELET),
    );
}
