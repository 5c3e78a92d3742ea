import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { KubeApi } from "./kube-api.ts";
import type { ResourceWatcher } from "./resource-watcher.ts";
import type { WatchedResource } from "./watched-resources.ts";
import { differences, objectKey, listToView, type View } from "./watched-state.ts";

const ATTEMPTS = 20;
const PAUSE_MS = 500;
const PAGE_KEYS = 1000;
const MEMBER_TIMEOUT_MS = 30_000;
const REGISTRY = "/registry/";
const REGISTRY_END = "/registry0";

/** The result of comparing one resource. */
export interface Comparison {
  readonly resource: string;
  readonly objects: number;
  readonly mismatches: readonly string[];
}

/**
 * Compares a watcher's state, and a list from the watch cache, with a quorum list. Some objects, such as leases, keep
 * changing, so a comparison that finds differences is retried. A real loss still shows, because an object that one view
 * lacks differs in every attempt.
 */
export async function compareWatcher(api: KubeApi, { resource, state }: ResourceWatcher): Promise<Comparison> {
  for (let attempt = 1; ; attempt++) {
    const list = await api.list(resource.path);
    await sleep(PAUSE_MS);
    const quorum = listToView(list);
    const cached = listToView(await api.list(resource.path, "?resourceVersion=0"));
    const mismatches = [
      ...differences(quorum, state.view, ["the list", "the watcher"]),
      ...differences(quorum, cached, ["the list", "the cache"]),
    ];
    if (mismatches.length === 0 || attempt === ATTEMPTS)
      return { resource: resource.name, objects: quorum.size, mismatches };
  }
}

/**
 * Compares a list from the API with the same resource's keys on each member at the list's revision. They must be
 * exactly equal, regardless of concurrent writes.
 */
export async function compareMembers(
  api: KubeApi,
  resource: WatchedResource,
  members: readonly ClusterMember[],
): Promise<Comparison> {
  const list = await api.list(resource.path);
  const expected = new Map(
    list.items.map((item) => [`${resource.registry}${objectKey(item)}`, item.metadata.resourceVersion]),
  );
  const mismatches: string[] = [];
  for (const member of members) {
    const keys = await readKeysAtRevision(member, BigInt(list.metadata.resourceVersion), resource.registry);
    mismatches.push(...differences(expected, keys, ["the list", member.name]));
  }
  return { resource: resource.name, objects: expected.size, mismatches };
}

/** Compares all of the API server's keys across the members, using serializable reads at one revision. */
export async function compareAllKeys(members: readonly ClusterMember[], revision: bigint): Promise<Comparison> {
  const [first, ...others] = members;
  if (!first) throw new Error("there are no members");
  const expected = await readKeysAtRevision(first, revision, REGISTRY);
  const mismatches: string[] = [];
  for (const other of others)
    mismatches.push(
      ...differences(expected, await readKeysAtRevision(other, revision, REGISTRY), [first.name, other.name]),
    );
  return { resource: REGISTRY, objects: expected.size, mismatches };
}

/**
 * Returns the keys under a prefix with their modification revisions. Reads only this member's own data, and waits until
 * the member has reached the revision.
 */
async function readKeysAtRevision(member: ClusterMember, revision: bigint, prefix: string): Promise<View> {
  const view = new Map<string, string>();
  const rangeEnd = prefix === REGISTRY ? bytes(REGISTRY_END) : bytes(`${prefix.slice(0, -1)}0`);
  let key = bytes(prefix);
  for (;;) {
    const request = { key, rangeEnd, revision, serializable: true, keysOnly: true, limit: BigInt(PAGE_KEYS) };
    const page = await waitUntil(`${member.name} reads ${prefix}`, () => member.client.range(request), {
      timeoutMs: MEMBER_TIMEOUT_MS,
    });
    for (const kv of page.kvs) view.set(Buffer.from(kv.key).toString(), String(kv.modRevision));
    const last = page.kvs.at(-1);
    if (!page.more || !last) return view;
    key = Buffer.concat([last.key, Buffer.of(0)]);
  }
}
