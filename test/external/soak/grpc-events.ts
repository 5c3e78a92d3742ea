import assert from "node:assert/strict";
import type { Client } from "#/server/client/client.ts";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { addUser, APP_USER, withClient, type SecuredCluster } from "./secured-cluster.ts";
import { PATIENT } from "./soak-part.ts";

const CONNECTIONS = 15;
const WATCHERS = 100;
const LEASES = 10;

/** One member's share of a round. */
export interface Visit {
  readonly secured: SecuredCluster;
  readonly member: ClusterMember;
  /** A number that no other visit has. Names and addresses derive from it, so that a table of past ones would grow. */
  readonly serial: number;
  /** The prefix of a tenant that no other visit uses. */
  readonly prefix: string;
}

/** Opens connections that log in, write, and close with a watch still open. */
export async function repeatConnections({ secured, member, prefix }: Visit): Promise<void> {
  for (let i = 0; i < CONNECTIONS; i++) {
    await withClient(member, { tls: secured.anonymous, user: APP_USER }, async (client) => {
      const key = bytes(`${prefix}connection-${String(i)}`);
      const metadata = { "client-api-version": `3.${prefix}${String(i)}` };
      await client.kv.put({ key, value: new Uint8Array(i * 300) }, { ...PATIENT, metadata });
      const watch = client.watch.watch(PATIENT);
      await watch.send({ requestUnion: { case: "createRequest", value: { key } } });
      for await (const { created } of watch) return assert.ok(created);
    });
  }
}

/** Creates watchers with new IDs, some in the past. Each gets an event, and half are canceled before the stream is. */
export async function repeatWatches(client: Client, { prefix, serial }: Visit): Promise<void> {
  const key = bytes(`${prefix}watched`);
  const { header } = await client.kv.put({ key }, PATIENT);
  const watch = client.watch.watch(PATIENT);
  for (let i = 0; i < WATCHERS; i++) {
    const range = i % 2 === 0 ? { key } : { key, rangeEnd: bytes(`${prefix}watched${String(i)}`) };
    const value = { ...range, watchId: BigInt(serial * WATCHERS + i + 1), prevKv: true };
    const startRevision = i % 3 === 0 ? header?.revision : 0n;
    await watch.send({ requestUnion: { case: "createRequest", value: { ...value, startRevision } } });
  }
  let [created, notified, canceled] = [0, 0, 0];
  for await (const response of watch) {
    if (response.created && ++created === WATCHERS) await client.kv.deleteRange({ key }, PATIENT);
    if (response.events.some(({ prevKv }) => prevKv) && ++notified % 2 === 0)
      await watch.send({ requestUnion: { case: "cancelRequest", value: { watchId: response.watchId } } });
    if (response.canceled && ++canceled === WATCHERS / 2) break;
  }
  assert.equal(notified, WATCHERS);
}

/** Grants and renews leases that hold a key, a lock and a candidacy. Half are revoked, and the others expire. */
export async function repeatLeases(client: Client, { prefix }: Visit): Promise<void> {
  for (let i = 0; i < LEASES; i++) {
    const isRevoked = i % 2 === 0;
    const { ID } = await client.lease.leaseGrant({ TTL: isRevoked ? 600n : 15n }, PATIENT);
    const name = `${prefix}lease-${String(i)}`;
    await client.kv.put({ key: bytes(name), lease: ID }, PATIENT);
    const renewals = client.lease.leaseKeepAlive(PATIENT);
    await renewals.send({ ID });
    renewals.end();
    assert.ok((await Array.fromAsync(renewals)).some(({ TTL }) => TTL > 0n));
    if (!isRevoked) continue;
    await client.lock.lock({ name: bytes(`${name}-lock`), lease: ID }, PATIENT);
    await client.election.campaign({ name: bytes(`${name}-election`), lease: ID }, PATIENT);
    await client.lease.leaseRevoke({ ID }, PATIENT);
  }
}

/** Adds a user who logs in, is denied a key, and is deleted again. */
export async function repeatLogins(root: Client, { secured, member, serial, prefix }: Visit): Promise<void> {
  const user = { name: `user-${String(serial)}`, password: `password-${String(serial)}` };
  await addUser(root, user);
  await withClient(member, { tls: secured.anonymous, user }, async ({ kv }) => {
    await kv.put({ key: bytes(`${prefix}user`) }, PATIENT);
    await assert.rejects(kv.put({ key: bytes("/forbidden") }, PATIENT), /permission denied/);
  });
  for (const name of [user.name, `unknown-${String(serial)}`])
    await assert.rejects(root.auth.authenticate({ name, password: "wrong" }, PATIENT), /authentication failed/);
  await root.auth.userDelete({ name: user.name }, PATIENT);
  await root.auth.roleDelete({ role: user.name }, PATIENT);
}

/** Reads one snapshot and abandons another, hashes the keys, and deletes the tenant. */
export async function repeatSnapshots({ maintenance, kv }: Client, { prefix }: Visit): Promise<void> {
  const chunks = await Array.fromAsync(maintenance.snapshot({}, PATIENT));
  assert.equal(chunks.at(-1)?.remainingBytes, 0n);
  for await (const { blob } of maintenance.snapshot({}, PATIENT)) if (blob.length > 0) break;
  await maintenance.hashKV({}, PATIENT);
  await kv.deleteRange({ key: bytes(prefix), rangeEnd: prefixEnd(bytes(prefix)) }, PATIENT);
}
