import { FIELD_MANAGER } from "../types/names.ts";
import type { ApiCall, CallLimits } from "./api-call.ts";
import { ApiCaller, type ApiCallerOptions } from "./api-caller.ts";
import { jsonLines } from "./json-lines.ts";
import { KubeError, isFault } from "./kube-error.ts";
import type { KubeObject, DesiredKubeObject } from "./kube-object.ts";
import type { ObjectKey } from "./object-key.ts";
import type { ResourceKind, ResourceTarget } from "./resource-kind.ts";
import { statusFault, statusMessage, type StatusBody } from "./status-fault.ts";

/** The number of objects in each page of a list. */
const PAGE_SIZE = 500;

/** Which objects are listed or watched. */
export interface Selection {
  /** The namespace. Defaults to all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** A consistent list of objects at one resource version. */
export interface ObjectList<T> {
  readonly items: readonly T[];
  /** The version from which a watch can continue. */
  readonly resourceVersion: string;
}

/** The starting version and the timeouts of a watch. */
export interface WatchOptions extends Selection {
  readonly resourceVersion: string;
  /** The server closes the watch after this time. */
  readonly timeoutSeconds: number;
  /** The client aborts the watch if it receives no data for this long. */
  readonly idleTimeoutMs: number;
}

/** An event of a watch. A bookmark carries only a resource version. */
export type WatchEvent<T> =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED"; readonly object: T }
  | { readonly type: "BOOKMARK"; readonly resourceVersion: string };

/** The conditions that must still hold for a deletion to proceed. */
export interface DeletePreconditions {
  readonly uid: string;
  readonly resourceVersion?: string;
}

/** The options of a deletion. */
export interface DeleteOptions extends CallLimits {
  readonly preconditions?: DeletePreconditions;
  readonly propagation?: "Background" | "Foreground" | "Orphan";
  /** 0 removes a pod without waiting for its kubelet. */
  readonly gracePeriodSeconds?: number;
}

/** A Kubernetes API client for objects of any kind. Every failure is a `KubeError`. */
export class KubeClient {
  readonly #caller: ApiCaller;
  readonly #fieldManager: string;

  constructor(options: ApiCallerOptions) {
    this.#caller = new ApiCaller(options);
    this.#fieldManager = options.fieldManager ?? FIELD_MANAGER;
  }

  /** Reads an object from the API server. */
  async get<T extends KubeObject>(kind: ResourceKind<T>, key: ObjectKey, limits: CallLimits = {}): Promise<T> {
    return (await this.#caller.call({ verb: "get", kind, target: key, ...limits })) as T;
  }

  /** Reads an object from the API server. Returns undefined if it does not exist. */
  async find<T extends KubeObject>(
    kind: ResourceKind<T>,
    key: ObjectKey,
    limits: CallLimits = {},
  ): Promise<T | undefined> {
    try {
      return await this.get(kind, key, limits);
    } catch (error) {
      if (isFault(error, "NotFound")) return undefined;
      throw error;
    }
  }

  /** Lists all selected objects with a consistent (quorum) read, never from a stale cache. */
  async list<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection = {},
    limits: CallLimits = {},
  ): Promise<ObjectList<T>> {
    try {
      return await this.#listPages(kind, selection, PAGE_SIZE, limits);
    } catch (error) {
      // The continue token has expired or leads nowhere. List everything in one request, as client-go does.
      if (isFault(error, "Gone")) return this.#listPages(kind, selection, undefined, limits);
      throw error;
    }
  }

  /** Lists at most `limit` of the selected objects, in one request. */
  async listFirst<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection,
    limit: number,
    limits: CallLimits = {},
  ): Promise<readonly T[]> {
    const query = { limit, ...selectorQuery(selection) };
    const page = await this.#caller.call({ verb: "list", kind, target: selectionTarget(selection), query, ...limits });
    return (page as WireList<T>).items ?? [];
  }

  /** Yields the changes to the selected objects after a resource version, until the server closes the watch. */
  async *watch<T extends KubeObject>(
    kind: ResourceKind<T>,
    options: WatchOptions,
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent<T>, void, undefined> {
    const { resourceVersion, timeoutSeconds, idleTimeoutMs } = options;
    const call: ApiCall = {
      verb: "watch",
      kind,
      target: selectionTarget(options),
      query: { watch: true, allowWatchBookmarks: true, resourceVersion, timeoutSeconds, ...selectorQuery(options) },
      signal,
    };
    for await (const line of jsonLines(this.#caller.stream(call, idleTimeoutMs)))
      yield parseWatchEvent(kind, line as WireEvent<T>);
  }

  /** Creates an object. Fails with `AlreadyExists` if the name is taken. */
  async create<T extends KubeObject>(
    kind: ResourceKind<T>,
    object: DesiredKubeObject,
    limits: CallLimits = {},
  ): Promise<T> {
    const { namespace } = object.metadata ?? {};
    const target = namespace === undefined ? {} : { namespace };
    return (await this.#caller.call({
      verb: "create",
      kind,
      target,
      body: withTypeMeta(kind, object),
      ...limits,
    })) as T;
  }

  /** Sends an object through validation and admission, as `create` does, and stores nothing. */
  async dryRunCreate(kind: ResourceKind, object: DesiredKubeObject, limits: CallLimits = {}): Promise<void> {
    const target = { namespace: objectKey(object).namespace };
    const query = { dryRun: "All" };
    await this.#caller.call({ verb: "create", kind, target, query, body: withTypeMeta(kind, object), ...limits });
  }

  /** Replaces an object. Fails with `Conflict` if its resource version is out of date. */
  async update<T extends KubeObject>(
    kind: ResourceKind<T>,
    object: DesiredKubeObject,
    limits: CallLimits = {},
  ): Promise<T> {
    const target = objectKey(object);
    return (await this.#caller.call({
      verb: "update",
      kind,
      target,
      body: withTypeMeta(kind, object),
      ...limits,
    })) as T;
  }

  /** Applies a JSON merge patch (RFC 7386). A resource version in the patch acts as a precondition. */
  async mergePatch<T extends KubeObject>(
    kind: ResourceKind<T>,
    target: ObjectKey & { readonly subresource?: string },
    patch: unknown,
    limits: CallLimits = {},
  ): Promise<T> {
    const query = { fieldManager: this.#fieldManager };
    return (await this.#caller.call({ verb: "patch", kind, target, query, body: patch, ...limits })) as T;
  }

  /**
   * Performs a server-side apply, which sets the given fields and takes ownership of them from any other manager. If
   * `force` is false, it fails with `Conflict` if another manager has set one of the fields to a different value.
   */
  async apply<T extends KubeObject>(
    kind: ResourceKind<T>,
    object: DesiredKubeObject,
    { force = true, ...limits }: CallLimits & { readonly force?: boolean } = {},
  ): Promise<T> {
    const query = { fieldManager: this.#fieldManager, force };
    const target = objectKey(object);
    return (await this.#caller.call({
      verb: "apply",
      kind,
      target,
      query,
      body: withTypeMeta(kind, object),
      ...limits,
    })) as T;
  }

  /** Requests a deletion. Finalizers and the kubelet may delay it. */
  async delete(kind: ResourceKind, key: ObjectKey, options: DeleteOptions = {}): Promise<void> {
    const { preconditions, propagation = "Background", gracePeriodSeconds, ...limits } = options;
    const body = {
      apiVersion: "v1",
      kind: "DeleteOptions",
      propagationPolicy: propagation,
      ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }),
      ...(preconditions && { preconditions }),
    };
    await this.#caller.call({ verb: "delete", kind, target: key, body, ...limits });
  }

  /**
   * Requests the eviction of a pod, as a drain does. Fails with `TooManyRequests` while a disruption budget forbids it.
   */
  async evict(pod: ResourceKind, key: ObjectKey, preconditions: DeletePreconditions): Promise<void> {
    const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: key, deleteOptions: { preconditions } };
    const target = { ...key, subresource: "eviction" };
    // The caller retries a refused eviction later, so do not wait for it here.
    await this.#caller.call({ verb: "create", kind: pod, target, body, attemptsMax: 1 });
  }

  /** Closes every connection. Open watches fail with an error. */
  close(): void {
    this.#caller.close();
  }

  async #listPages<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection,
    pageSize: number | undefined,
    limits: CallLimits,
  ): Promise<ObjectList<T>> {
    const items: T[] = [];
    const usedTokens = new Set<string>();
    let continueToken: string | undefined;
    for (;;) {
      const query = { limit: pageSize, continue: continueToken, ...selectorQuery(selection) };
      const call: ApiCall = { verb: "list", kind, target: selectionTarget(selection), query, ...limits };
      const page = (await this.#caller.call(call)) as WireList<T>;
      for (const item of page.items ?? []) items.push(withTypeMeta(kind, item));
      continueToken = page.metadata.continue;
      if (continueToken === undefined || continueToken === "")
        return { items, resourceVersion: page.metadata.resourceVersion };
      if (usedTokens.has(continueToken))
        throw new KubeError({ kind: "Gone" }, `the API server repeated a page's token in a list of ${kind.plural}`);
      usedTokens.add(continueToken);
    }
  }
}

interface WireList<T> {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items?: readonly T[] | null;
}

interface WireEvent<T> {
  readonly type: string;
  readonly object: T;
}

function parseWatchEvent<T extends KubeObject>(kind: ResourceKind<T>, { type, object }: WireEvent<T>): WatchEvent<T> {
  switch (type) {
    case "ADDED":
    case "MODIFIED":
    case "DELETED":
      return { type, object: withTypeMeta(kind, object) };
    case "BOOKMARK":
      return { type, resourceVersion: object.metadata.resourceVersion ?? "" };
    default: {
      const body = object as StatusBody;
      const status = body.code ?? 500;
      const text = `watch ${kind.plural}: ${statusMessage(status, body)}`;
      throw new KubeError(statusFault(status, body, undefined), text, { status });
    }
  }
}

/**
 * Adds `apiVersion` and `kind` if they are missing. The items of a list lack them, but owner references and events need
 * them.
 */
function withTypeMeta<T extends DesiredKubeObject>(kind: ResourceKind, object: T): T {
  return object.kind === undefined ? { apiVersion: kind.apiVersion, kind: kind.kind, ...object } : object;
}

function selectionTarget({ namespace }: Selection): ResourceTarget {
  return namespace === undefined ? {} : { namespace };
}

function selectorQuery({
  labelSelector,
  fieldSelector,
}: Selection): Pick<Selection, "labelSelector" | "fieldSelector"> {
  return {
    ...(labelSelector !== undefined && { labelSelector }),
    ...(fieldSelector !== undefined && { fieldSelector }),
  };
}

function objectKey({ metadata }: DesiredKubeObject): ObjectKey {
  if (metadata?.name === undefined) throw new Error("cannot write an object without metadata.name");
  return { namespace: metadata.namespace ?? "", name: metadata.name };
}
