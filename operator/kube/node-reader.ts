import type { CallLimits } from "./api-call.ts";
import type { Clock } from "./clock.ts";
import { nodeKind, volumeKind } from "./kinds.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault, KubeError } from "./kube-error.ts";
import { volumeAffinity, ZONE_LABEL, type NodeReference, type VolumeAffinity } from "./volume-affinity.ts";

/** The longest time for which a result is reused. A missing permission is tried again after this time too. */
export const NODE_CACHE_MAX_AGE_MS = 300_000;
/** The time for which a result is reused by a caller that needs the current state, and after a failed read. */
export const NODE_CACHE_MIN_AGE_MS = 2000;
/** The time for which a search by label is reused. The API server has to check every Node for it. */
const SEARCH_MAX_AGE_MS = 30_000;
/** A reconcile can do without these reads, so it does not wait long for them. */
const READ_LIMITS: CallLimits = { timeoutMs: 3000, attemptsMax: 1 };

/** The fields of a Node that the operator uses. */
export interface NodeSummary {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The status of its Ready condition. */
  readonly ready: string | undefined;
  readonly isCordoned: boolean;
  readonly zone: string | undefined;
}

/** The result of a read. Only the API server's own response makes it `Absent`. */
export type Lookup<T> = { readonly kind: "Found"; readonly value: T } | { readonly kind: "Absent" | "Unknown" };

interface CacheEntry {
  readonly atMs: number;
  readonly result: Promise<Lookup<unknown>>;
  hasFailed?: boolean;
}

/**
 * Reads single Nodes and PersistentVolumes on demand, and caches the results. It watches nothing, so its cost grows
 * with the number of members and not with the size of the Kubernetes cluster. The operator may lack the permissions.
 */
export class NodeReader {
  readonly #client: KubeClient;
  readonly #clock: Clock;
  /** Ordered from the oldest read to the newest. */
  readonly #cache = new Map<string, CacheEntry>();
  /** When the API server last refused each kind of request. */
  readonly #forbiddenMs = new Map<string, number>();

  constructor(client: KubeClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Reads the Node with this name. */
  node(name: string, maxAgeMs: number): Promise<Lookup<NodeSummary>> {
    return this.#read("get nodes", name, maxAgeMs, async () => {
      const node = await this.#client.find(nodeKind, { namespace: "", name }, READ_LIMITS);
      return node && summarize(node);
    });
  }

  /** Finds the Node that a volume is tied to. It checks the node of the volume's pod first, which avoids a search. */
  async nodeOfVolume(
    { label, value }: NodeReference,
    podNode: string | undefined,
    maxAgeMs: number,
  ): Promise<Lookup<NodeSummary>> {
    if (label === undefined) return this.node(value, maxAgeMs);
    const hasLabel = (node: Lookup<NodeSummary>): boolean =>
      node.kind === "Found" && node.value.labels[label] === value;
    const ofPod = podNode === undefined ? undefined : await this.node(podNode, maxAgeMs);
    if (ofPod && hasLabel(ofPod)) return ofPod;
    const sameName = await this.node(value, maxAgeMs);
    if (hasLabel(sameName)) return sameName;
    const match = await this.#search(`${label}=${value}`, SEARCH_MAX_AGE_MS);
    // A Node that has registered again lacks a CSI driver's label until that driver runs on it.
    if (match.kind === "Absent") return sameName;
    const current = match.kind === "Found" ? await this.node(match.value, maxAgeMs) : undefined;
    return current?.kind === "Found" ? current : { kind: "Unknown" };
  }

  /** Reads the affinity of the volume that is bound to a claim. A later claim may get another volume of that name. */
  volume(name: string, claimUid: string): Promise<Lookup<VolumeAffinity>> {
    return this.#read("get persistentvolumes", `${name} ${claimUid}`, NODE_CACHE_MAX_AGE_MS, async () => {
      const volume = await this.#client.find(volumeKind, { namespace: "", name }, READ_LIMITS);
      return volume && volumeAffinity(volume);
    });
  }

  /** Finds any Node that has a label with another value than this one. */
  otherThan(label: string, value: string): Promise<Lookup<string>> {
    return this.#search(`${label},${label}!=${value}`, NODE_CACHE_MAX_AGE_MS);
  }

  /** Returns the name of a Node that has a label. */
  #search(labelSelector: string, maxAgeMs: number): Promise<Lookup<string>> {
    return this.#read("list nodes", labelSelector, maxAgeMs, async () => {
      const [node] = await this.#client.listFirst(nodeKind, { labelSelector }, 1, READ_LIMITS);
      return node?.metadata.name;
    });
  }

  #read<T>(request: string, id: string, maxAgeMs: number, fetch: () => Promise<T | undefined>): Promise<Lookup<T>> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#forbiddenMs.get(request) ?? -Infinity) < NODE_CACHE_MAX_AGE_MS)
      return Promise.resolve({ kind: "Unknown" });
    const key = `${request} ${id}`;
    const cached = this.#cache.get(key);
    if (cached && nowMs - cached.atMs < (cached.hasFailed ? NODE_CACHE_MIN_AGE_MS : maxAgeMs))
      return cached.result as Promise<Lookup<T>>;
    const result = fetch().then(
      (value): Lookup<T> => (value === undefined ? { kind: "Absent" } : { kind: "Found", value }),
      (error: unknown): Lookup<T> => {
        entry.hasFailed = true;
        if (!(error instanceof KubeError)) throw error;
        if (isFault(error, "Forbidden")) this.#forbiddenMs.set(request, nowMs);
        return { kind: "Unknown" };
      },
    );
    const entry: CacheEntry = { atMs: nowMs, result };
    this.#cache.delete(key);
    this.#cache.set(key, entry);
    this.#dropExpired(nowMs);
    return result;
  }

  #dropExpired(nowMs: number): void {
    for (const [key, { atMs }] of this.#cache) {
      if (nowMs - atMs < NODE_CACHE_MAX_AGE_MS) return;
      this.#cache.delete(key);
    }
  }
}

type StoredNode = NonNullable<(typeof nodeKind)["objects"]>;

function summarize({ metadata: { name, labels = {} }, spec, status }: StoredNode): NodeSummary {
  return {
    name,
    labels,
    ready: status?.conditions?.find(({ type }) => type === "Ready")?.status,
    isCordoned: spec?.unschedulable === true,
    zone: labels[ZONE_LABEL],
  };
}
