import { Auth, KV, Lease, Maintenance } from "../../../server/proto/gen/rpc_pb.js";
import type { EtcdClient } from "../../support/clients/etcd-client.ts";

const TIMEOUT_MS = 60_000;
export const EVERY_KEY = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

/**
 * Writes keys with a history, a deletion, a compaction, a lease, a user and a role. `name` is the key prefix and the
 * name of the user and the role, so that several samples can coexist.
 */
export async function writeSample(client: EtcdClient, name: string): Promise<void> {
  const keyOf = (index: number): Buffer => Buffer.from(`${name}/${String(index)}`);
  for (let round = 0; round < 150; round++) {
    await client.call(KV.method.put, { key: keyOf(round % 50), value: Buffer.alloc(round * 100, round) }, TIMEOUT_MS);
  }
  const { header } = await client.call(KV.method.deleteRange, { key: keyOf(1), rangeEnd: keyOf(2) }, TIMEOUT_MS);
  await client.call(KV.method.compact, { revision: (header?.revision ?? 0n) - 20n, physical: true }, TIMEOUT_MS);
  await client.call(Auth.method.roleAdd, { name }, TIMEOUT_MS);
  await client.call(Auth.method.roleGrantPermission, { name, perm: { key: keyOf(0) } }, TIMEOUT_MS);
  await client.call(Auth.method.userAdd, { name, password: "secret" }, TIMEOUT_MS);
  await client.call(Auth.method.userGrantRole, { user: name, role: name }, TIMEOUT_MS);
  const { ID: lease } = await client.call(Lease.method.leaseGrant, { TTL: 100_000n }, TIMEOUT_MS);
  await client.call(KV.method.put, { key: keyOf(1), lease }, TIMEOUT_MS);
}

/**
 * Reads the client-visible data: the keys at the current and an earlier revision, their hash, leases, users and roles.
 */
export async function readContents(client: EtcdClient): Promise<unknown> {
  const { header, kvs } = await client.call(KV.method.range, EVERY_KEY, TIMEOUT_MS);
  const revision = header?.revision ?? 0n;
  const earlier = await client.call(KV.method.range, { ...EVERY_KEY, revision: revision - 10n }, TIMEOUT_MS);
  const { hash, compactRevision } = await client.call(Maintenance.method.hashKV, { revision }, TIMEOUT_MS);
  const { leases } = await client.call(Lease.method.leaseLeases, {}, TIMEOUT_MS);
  const users = [];
  for (const name of (await client.call(Auth.method.userList, {}, TIMEOUT_MS)).users) {
    const { roles } = await client.call(Auth.method.userGet, { name }, TIMEOUT_MS);
    const { perm } = await client.call(Auth.method.roleGet, { role: name }, TIMEOUT_MS);
    users.push({ name, roles, perm });
  }
  const leaseIds = new Set(leases.map(({ ID }) => ID));
  return { revision, kvs, earlier: earlier.kvs, hash, compactRevision, leaseIds, users };
}
