import { setTimeout as sleep } from "node:timers/promises";
import { must } from "#/server/lib/base/assert.ts";
import type { Random } from "#/server/lib/base/prng.ts";
import { Auth, Cluster, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, type EtcdClient } from "#/test/support/clients/etcd-client.ts";

const WRITERS = 6;
const KEYS = 300;
/** Leases and users are few, so that they are deleted about as often as they are created. */
const NAMES = 8;
const TIMEOUT_MS = 500;

/**
 * Changes keys, leases, users and a learner, and compacts, until `stop` is called. Failures are expected, because members
 * are killed and the requests do not depend on the state.
 */
export function mixedWrites(clients: readonly EtcdClient[], random: Random): { readonly stop: () => Promise<bigint> } {
  const stopping = new AbortController();
  let acknowledged = 0n;
  const writer = async (): Promise<void> => {
    while (!stopping.signal.aborted) {
      const response = await write(must(clients[random.below(clients.length)]), random, acknowledged).catch(() =>
        sleep(2),
      );
      const revision = response?.header?.revision ?? 0n;
      if (revision > acknowledged) acknowledged = revision;
    }
  };
  const writers = Promise.all(Array.from({ length: WRITERS }, writer));
  /** Resolves with the highest revision that a response has shown. */
  const stop = async (): Promise<bigint> => {
    stopping.abort();
    await writers;
    return acknowledged;
  };
  return { stop };
}

async function write(
  client: EtcdClient,
  random: Random,
  revision: bigint,
): Promise<{ readonly header?: { readonly revision: bigint } | undefined }> {
  const key = bytes(`key/${String(random.below(KEYS))}`);
  const ID = BigInt(1 + random.below(NAMES));
  const name = `user${String(ID)}`;
  const kind = random.below(100);
  if (kind < 2) return client.call(KV.method.compact, { revision: revision - BigInt(random.below(20)) }, TIMEOUT_MS);
  if (kind < 8) return client.call(Lease.method.leaseGrant, { ID, TTL: 3600n }, TIMEOUT_MS);
  if (kind < 10) return client.call(Lease.method.leaseRevoke, { ID }, TIMEOUT_MS);
  if (kind < 13) return client.call(Auth.method.userAdd, { name, options: { noPassword: true } }, TIMEOUT_MS);
  if (kind < 16) return client.call(Auth.method.userDelete, { name }, TIMEOUT_MS);
  if (kind < 24) return client.call(KV.method.deleteRange, { key }, TIMEOUT_MS);
  if (kind < 25) return toggleLearner(client);
  const value = new Uint8Array(random.below(8000)).fill(1 + random.below(255));
  return client.call(KV.method.put, { key, value, lease: kind < 40 ? ID : 0n }, TIMEOUT_MS);
}

/** The learner never starts, so nothing listens at its URL. */
async function toggleLearner(client: EtcdClient): Promise<object> {
  const learner = (await client.members(TIMEOUT_MS)).members.find(({ isLearner }) => isLearner);
  if (learner) return client.call(Cluster.method.memberRemove, { ID: learner.ID }, TIMEOUT_MS);
  return client.call(Cluster.method.memberAdd, { peerURLs: ["http://127.0.0.1:1"], isLearner: true }, TIMEOUT_MS);
}
