import type { DeleteOptions, ObjectList, Selection, WatchOptions } from "#/operator/kube/kube-client.ts";
import { isFault, KubeError } from "#/operator/kube/kube-error.ts";
import type { DesiredKubeObject } from "#/operator/kube/kube-object.ts";
import type { ObjectKey } from "#/operator/kube/object-key.ts";
import type { ResourceKind, ResourceTarget } from "#/operator/kube/resource-kind.ts";
import { statusFault } from "#/operator/kube/status-fault.ts";
import { FIELD_MANAGER } from "#/operator/types/names.ts";
import type { FakeRequest, FakeVerb } from "./execute-request.ts";
import type { FakeKube, WatchEvent } from "./fake-kube.ts";
import type { JsonObject } from "./json-object.ts";
import { StatusError } from "./object-store.ts";

/** A write that is about to be executed. */
export interface KubeWrite {
  readonly verb: "create" | "dry-run" | "update" | "patch" | "apply" | "delete";
  readonly kind: string;
  readonly name: string;
}

/**
 * The methods of `KubeClient` that the controllers use, as direct calls of a `FakeKube`. Without HTTP, a simulation is
 * deterministic, and runs thousands of operator processes in seconds.
 */
export class MemoryClient {
  readonly #kube: FakeKube;
  /** The undelivered events of each open watch. */
  readonly #queues = new Set<WatchEvent[]>();
  #isClosed = false;

  constructor(kube: FakeKube) {
    this.#kube = kube;
  }

  /** Whether every watch has delivered all of its events. */
  get areWatchesDrained(): boolean {
    return [...this.#queues].every(({ length }) => length === 0);
  }

  /** Models a killed process, which receives no events and whose requests never arrive. */
  close(): void {
    this.#isClosed = true;
  }

  get(kind: ResourceKind, key: ObjectKey): Promise<JsonObject> {
    return this.#send(requestOf("get", kind, key));
  }

  find(kind: ResourceKind, key: ObjectKey): Promise<JsonObject | undefined> {
    return this.get(kind, key).catch((error: unknown) => {
      if (!isFault(error, "NotFound")) throw error;
      return undefined;
    });
  }

  async list(kind: ResourceKind, { labelSelector = "", ...target }: Selection = {}): Promise<ObjectList<object>> {
    const { items, metadata } = await this.#send(requestOf("list", kind, target, {}, { labelSelector }));
    const { resourceVersion } = metadata as { readonly resourceVersion: string };
    return { items: (items as object[]).map((item) => withTypeMeta(kind, item)), resourceVersion };
  }

  async listFirst(kind: ResourceKind, selection: Selection, limit: number): Promise<readonly object[]> {
    return (await this.list(kind, selection)).items.slice(0, limit);
  }

  async *watch(kind: ResourceKind, options: WatchOptions, signal: AbortSignal): AsyncGenerator<WatchEvent> {
    const { resourceVersion, labelSelector = "" } = options;
    const request = requestOf("watch", kind, options, {}, { resourceVersion, labelSelector });
    const queue: WatchEvent[] = [];
    let wake: (() => void) | undefined;
    const send = (event: WatchEvent): void => {
      queue.push(event);
      wake?.();
    };
    const stop = withKubeErrors(() => {
      this.#kube.authorize(request);
      return this.#kube.watch(request, send);
    });
    this.#queues.add(queue);
    signal.addEventListener("abort", () => wake?.());
    try {
      while (!signal.aborted) {
        const event = queue.shift();
        if (!event) await new Promise<void>((resolve) => (wake = resolve));
        else if (this.#isClosed) return;
        else yield event;
      }
    } finally {
      stop();
      this.#queues.delete(queue);
    }
  }

  create(kind: ResourceKind, object: DesiredKubeObject): Promise<JsonObject> {
    return this.#write("create", kind, requestOf("create", kind, object.metadata, withTypeMeta(kind, object)));
  }

  async dryRunCreate(kind: ResourceKind, object: DesiredKubeObject): Promise<void> {
    await this.#write("dry-run", kind, requestOf("create", kind, object.metadata, object, { dryRun: "All" }));
  }

  mergePatch(kind: ResourceKind, target: ResourceTarget, patch: object): Promise<JsonObject> {
    return this.#write("patch", kind, requestOf("patch", kind, target, patch));
  }

  apply(kind: ResourceKind, object: DesiredKubeObject): Promise<JsonObject> {
    return this.#write("apply", kind, requestOf("apply", kind, object.metadata, withTypeMeta(kind, object)));
  }

  async delete(kind: ResourceKind, key: ObjectKey, options: DeleteOptions = {}): Promise<void> {
    const { preconditions, propagation, gracePeriodSeconds } = options;
    const body = { preconditions, propagationPolicy: propagation, gracePeriodSeconds };
    await this.#write("delete", kind, requestOf("delete", kind, key, body));
  }

  async evict(kind: ResourceKind, key: ObjectKey, preconditions: object): Promise<void> {
    const body = { deleteOptions: { preconditions } };
    await this.#write("delete", kind, requestOf("create", kind, { ...key, subresource: "eviction" }, body));
  }

  #write(verb: KubeWrite["verb"], { kind }: ResourceKind, request: FakeRequest): Promise<JsonObject> {
    return this.#send(request, { verb, kind, name: request.name ?? "" });
  }

  async #send(request: FakeRequest, write?: KubeWrite): Promise<JsonObject> {
    if (this.#isClosed) return new Promise<never>(() => {});
    return withKubeErrors(() => {
      this.#kube.authorize(request);
      const refusal = write && this.#kube.refuse(write);
      if (refusal) throw refusal;
      return this.#kube.execute(request).body;
    });
  }
}

function requestOf(
  verb: FakeVerb,
  { apiVersion, plural }: ResourceKind,
  { namespace, name, subresource }: ResourceTarget = {},
  body: object = {},
  query: Record<string, string> = {},
): FakeRequest {
  const target = { resource: `${apiVersion}/${plural}`, apiVersion, namespace, name, subresource };
  const sentBody = JSON.parse(JSON.stringify(body)) as JsonObject;
  return { ...target, verb, query: new URLSearchParams(query), body: sentBody, manager: FIELD_MANAGER };
}

function withTypeMeta({ apiVersion, kind }: ResourceKind, object: object): object {
  return { apiVersion, kind, ...object };
}

function withKubeErrors<T>(operation: () => T): T {
  try {
    return operation();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const { code, reason, message } = error;
    throw new KubeError(statusFault(code, { reason, message }, undefined), message, { status: code });
  }
}
