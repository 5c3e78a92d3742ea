import { toJson } from "@bufbuild/protobuf";
import { Auth, KV, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import type { EtcdClient } from "#/test/support/clients/etcd-client.ts";

const TIMEOUT_MS = 60_000;
/** The snapshot count is low enough that the Raft log is compacted while the sample data is written. */
export const SAMPLE_FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=10", "--bcrypt-cost=4"];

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
 * The result is plain JSON, so that a sample can store it.
 */
export async function readContents(client: EtcdClient) {
  const { revision, kvs } = await readKeys(client);
  const { kvs: earlier } = await readKeys(client, revision - 10);
  const hashed = await client.call(Maintenance.method.hashKV, { revision: BigInt(revision) }, TIMEOUT_MS);
  const { leases } = await client.call(Lease.method.leaseLeases, {}, TIMEOUT_MS);
  const users = [];
  for (const name of (await client.call(Auth.method.userList, {}, TIMEOUT_MS)).users) {
    const { roles } = await client.call(Auth.method.userGet, { name }, TIMEOUT_MS);
    const role = await client.call(Auth.method.roleGet, { role: name }, TIMEOUT_MS);
    users.push({ name, roles, perm: toJson(Auth.method.roleGet.output, role).perm });
  }
  const leaseIds = leases.map(({ ID }) => String(ID)).toSorted();
  return {
    revision,
    kvs,
    earlier,
    hash: hashed.hash,
    compactRevision: Number(hashed.compactRevision),
    leaseIds,
    users,
  };
}

/** Reads the current revision, and all keys as JSON. `at` selects an earlier revision for the keys. */
export async function readKeys(client: EtcdClient, at = 0) {
  const everyKey = { key: Buffer.of(0), rangeEnd: Buffer.of(0), revision: BigInt(at) };
  const response = await client.call(KV.method.range, everyKey, TIMEOUT_MS);
  return { revision: Number(response.header?.revision), kvs: toJson(KV.method.range.output, response).kvs };
}
