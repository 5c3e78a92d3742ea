import { FIELD_MANAGER } from "../types/names.ts";
import type { ApiCall, CallLimits } from "./api-call.ts";
import { ApiCaller, type ApiCallerOptions } from "./api-caller.ts";
import { jsonLines } from "./json-lines.ts";
import { KubeError, isFault } from "./kube-error.ts";
import type { KubeObject, DesiredKubeObject } from "./kube-object.ts";
import type { ObjectKey } from "./object-key.ts";
import type { ResourceKind, ResourceTarget } from "./resource-kind.ts";
import { statusFault, statusMessage, type StatusBody } from "./status-fault.ts";

/** Objects a page of a list. */
const PAGE_SIZE = 500;

/** Which objects are listed or watched. */
export interface Selection {
  /** Without one, those of all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** Objects as they were at one moment. */
export interface ObjectList<T> {
  readonly items: readonly T[];
  /** What a watch goes on from. */
  readonly resourceVersion: string;
}

/** Where a watch begins, and how long it may last. */
export interface WatchOptions extends Selection {
  readonly resourceVersion: string;
  /** The server ends the watch after this time. */
  readonly timeoutSeconds: number;
  /** Given up when nothing at all has come for this time. */
  readonly idleTimeoutMs: number;
}

/** What a watch says; a bookmark has nothing but a resource version. */
export type WatchEvent<T> =
  | { readonly type: "ADDED" | "MODIFIED" | "DELETED"; readonly object: T }
  | { readonly type: "BOOKMARK"; readonly resourceVersion: string };

/** What has to be so still for a deletion to happen. */
export interface DeletePreconditions {
  readonly uid: string;
  readonly resourceVersion?: string;
}

/** How an object is deleted. */
export interface DeleteOptions extends CallLimits {
  readonly preconditions?: DeletePreconditions;
  readonly propagation?: "Background" | "Foreground" | "Orphan";
}

/** The API server's verbs, for objects of any kind. Every failure is a `KubeError`. */
export class KubeClient {
  readonly #caller: ApiCaller;
  readonly #fieldManager: string;

  constructor(options: ApiCallerOptions) {
    this.#caller = new ApiCaller(options);
    this.#fieldManager = options.fieldManager ?? FIELD_MANAGER;
  }

  /** The object as it is now. */
  async get<T extends KubeObject>(kind: ResourceKind<T>, key: ObjectKey, limits: CallLimits = {}): Promise<T> {
    return (await this.#caller.call({ verb: "get", kind, target: key, ...limits })) as T;
  }

  /** The object as it is now; undefined if there is none. */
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

  /** All selected objects, consistent and fresh: read through a quorum of etcd, never from an old cache. */
  async list<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection = {},
    limits: CallLimits = {},
  ): Promise<ObjectList<T>> {
    try {
      return await this.#listPages(kind, selection, PAGE_SIZE, limits);
    } catch (error) {
      // The pages took longer than the server keeps their moment: all at once then, as client-go does.
      if (isFault(error, "Gone")) return this.#listPages(kind, selection, undefined, limits);
      throw error;
    }
  }

  /** What happens to the selected objects from a resource version on, until the server ends it. */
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

  /** Makes a new object; `AlreadyExists` if there is one of that name. */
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

  /** Puts an object in place of the one with its resource version; `Conflict` if that has changed meanwhile. */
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

  /** Changes what the patch names (RFC 7386); with a resource version in it only if nothing else has changed. */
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
   * Server-side apply: the fields given become the operator's and get these values, whoever had them before; or, without
   * force, `Conflict` if somebody has set one of them otherwise.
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

  /** Asks for a deletion; finalizers and the kubelet may take their time with it. */
  async delete(kind: ResourceKind, key: ObjectKey, options: DeleteOptions = {}): Promise<void> {
    const { preconditions, propagation = "Background", ...limits } = options;
    const body = {
      apiVersion: "v1",
      kind: "DeleteOptions",
      propagationPolicy: propagation,
      ...(preconditions && { preconditions }),
    };
    await this.#caller.call({ verb: "delete", kind, target: key, body, ...limits });
  }

  /** Asks for the deletion of a pod as a drain does: `TooManyRequests` while a disruption budget does not let it go. */
  async evict(pod: ResourceKind, key: ObjectKey, preconditions: DeletePreconditions): Promise<void> {
    const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: key, deleteOptions: { preconditions } };
    const target = { ...key, subresource: "eviction" };
    // Whoever is not let go comes back later, and does not wait here.
    await this.#caller.call({ verb: "create", kind: pod, target, body, attemptsMax: 1 });
  }

  /** Ends every connection: watches end with an error. */
  close(): void {
    this.#caller.close();
  }

  async #listPages<T extends KubeObject>(
    kind: ResourceKind<T>,
    selection: Selection,
    limit: number | undefined,
    limits: CallLimits,
  ): Promise<ObjectList<T>> {
    const items: T[] = [];
    let continueToken: string | undefined;
    for (;;) {
      const query = { limit, continue: continueToken, ...selectorQuery(selection) };
      const call: ApiCall = { verb: "list", kind, target: selectionTarget(selection), query, ...limits };
      const page = (await this.#caller.call(call)) as WireList<T>;
      for (const item of page.items ?? []) items.push(withTypeMeta(kind, item));
      continueToken = page.metadata.continue;
      if (continueToken === undefined || continueToken === "")
        return { items, resourceVersion: page.metadata.resourceVersion };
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

/** The items of a list do not say of which kind they are; owner references and events have to. */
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
