import { describe, expect, test } from "vitest";
import type { Client } from "#/server/client/client.ts";
import { KeptLease } from "#/server/client/kept-lease.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { Permission_Type as PermissionType } from "#/server/lib/proto/gen/auth_pb.js";
import { startProxy } from "#/test/support/members/running-proxy.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import {
  collect,
  connect,
  DENIED,
  post,
  startMember,
  startWaitingCalls,
  text,
  under,
  watch,
  type Member,
} from "./access-fixture.ts";

const CANCELED: unknown = expect.stringMatching(`^canceled: .*${DENIED}$`);

test.each<[string, (root: Client) => Promise<unknown>]>([
  ["its user is deleted", (root) => root.auth.userDelete({ name: "alice" })],
  ["its user's role is deleted", (root) => root.auth.roleDelete({ role: "alice" })],
  ["its user loses the role", (root) => root.auth.userRevokeRole({ name: "alice", role: "alice" })],
  ["the role loses the permission", (root) => root.auth.roleRevokePermission({ role: "alice", ...under("a") })],
  [
    "the permission is narrowed to writes",
    (root) => root.auth.roleGrantPermission({ name: "alice", perm: { permType: PermissionType.WRITE, ...under("a") } }),
  ],
])("a stream of idle watches fails when %s", async (_, revoke) => {
  const { root, client, logIn } = await startMember();
  const seen = await watch(client, await logIn("alice"), "a", "a");
  await revoke(root);
  // etcd's Go client reports a stream's status, but not the reason for which a watch is canceled.
  await expect.poll(() => seen).toEqual([DENIED]);
});

describe.each(["a member", "the gRPC proxy"])("through %s", (route) => {
  const clientOf = async ({ url, client }: Member): Promise<Client> =>
    route === "a member" ? client : (await startProxy("kvorum", "grpc-proxy", [url])).client;

  test.each(["alice", "bob"])("a revocation for %s ends no other user's watch, and no other range's", async (name) => {
    const member = await startMember();
    const client = await clientOf(member);
    const seen = { alice: await watch(client, await member.logIn("alice"), "a", "b"), bob: [""] };
    seen.bob = await watch(client, await member.logIn("bob"), "a", "b");
    // A proxy merges the watches that are at the same revision.
    for (const value of ["1", "2"]) await member.put("a/key", value);
    await expect.poll(() => seen).toEqual({ alice: ["1", "2"], bob: ["1", "2"] });
    await member.root.auth.roleRevokePermission({ role: name, ...under("a") });
    await member.put("a/key", "secret");
    await expect.poll(() => Object.values(seen).flat()).toHaveLength(6);
    await member.put("b/key", "3");
    const kept = ["1", "2", "secret", "3"];
    await expect.poll(() => seen).toEqual({ alice: kept, bob: kept, [name]: ["1", "2", CANCELED, "3"] });
  });

  test("a lock, a campaign, an observation and renewals end when their user loses its role", async () => {
    const member = await startMember();
    const calls = await startWaitingCalls(member, await clientOf(member), await member.logIn("alice"));
    await member.root.auth.userRevokeRole({ name: "alice", role: "alice" });
    expect(await Promise.all(calls.waiters)).toEqual([DENIED, DENIED]);
    await calls.proceed();
    await expect
      .poll(() => calls)
      .toMatchObject({
        observed: ["first", DENIED],
        renewals: ["600", DENIED],
        watched: [expect.stringContaining(DENIED)],
      });
  });

  test("a serializable read is not repeated for a deleted user", async () => {
    const member = await startMember();
    const [client, alice] = [await clientOf(member), await member.logIn("alice")];
    const request = { ...under("a"), serializable: true };
    await client.kv.range(request, alice);
    await client.kv.txn({ success: [{ request: { case: "requestRange", value: request } }] }, alice);
    await member.root.auth.userDelete({ name: "alice" });
    await expect(client.kv.range(request, alice)).rejects.toThrow("revision of auth store is old");
    await expect(client.kv.range(request)).rejects.toThrow("user name is empty");
  });

  test.each(["the token expires", "another user changes"])("no call ends when %s", async (event) => {
    const member = await startMember(event === "the token expires" ? { tokenTtl: "5s" } : {});
    const client = await clientOf(member);
    const alice = await member.logIn("alice");
    const calls = await startWaitingCalls(member, client, alice);
    if (event === "another user changes") await member.root.auth.userDelete({ name: "bob" });
    const isRejected = (): Promise<boolean> =>
      client.kv.range(under("a"), alice).then(
        () => false,
        () => true,
      );
    await expect.poll(isRejected, { interval: 500 }).toBe(true);
    await calls.proceed();
    await calls.release();
    expect(await Promise.all(calls.waiters)).toEqual(["acquired", "acquired"]);
    await expect
      .poll(() => calls)
      .toMatchObject({ observed: ["first", "second", "alice"], renewals: ["600", "600"], watched: ["later"] });
  });
});

describe("through the JSON gateway", () => {
  test("the watch of a deleted user ends", async () => {
    const { url, root, logIn, put } = await startMember();
    const { body } = await post(url, "watch", await logIn("alice"), { create_request: { key: btoa("a/key") } });
    const seen = collect(body!, (chunk) => [text(chunk)]);
    await expect.poll(() => seen.join("")).toContain('"created":true');
    await root.auth.userDelete({ name: "alice" });
    await put("a/key", "secret");
    await expect.poll(() => seen.join("")).toContain(DENIED);
    expect(seen.join("")).not.toContain(btoa("secret"));
  });

  test.each([
    ["their own user", "alice", true],
    ["another user", "bob", false],
  ])("a lock, a campaign and an observation meet the deletion of %s", async (_, deleted, isEnded) => {
    const { url, root, logIn } = await startMember();
    const alice = await logIn("alice");
    for (const ID of [1n, 2n]) await root.lease.leaseGrant({ ID, TTL: 600n });
    await root.lock.lock({ name: bytes("a/lock"), lease: 1n });
    const { leader } = await root.election.campaign({ name: bytes("a/election"), lease: 1n, value: bytes("first") });
    const name = btoa("a/election");
    const waiters = [
      post(url, "lock/lock", alice, { name: btoa("a/lock"), lease: 2 }),
      post(url, "election/campaign", alice, { name, lease: 2 }),
    ].map(async (response) => (await response).text());
    const observed = collect((await post(url, "election/observe", alice, { name })).body!, (chunk) => [text(chunk)]);
    await expect.poll(async () => (await root.lease.leaseTimeToLive({ ID: 2n, keys: true })).keys).toHaveLength(2);
    await expect.poll(() => observed.join("")).toContain(btoa("first"));
    await root.auth.userDelete({ name: deleted });
    await root.election.proclaim({ leader, value: bytes("second") });
    await expect.poll(() => observed.join("")).toContain(isEnded ? DENIED : btoa("second"));
    expect(observed.join("").includes(btoa("second"))).toBe(!isEnded);
    if (!isEnded) await root.lease.leaseRevoke({ ID: 1n });
    for (const waiter of waiters) expect(await waiter).toContain(isEnded ? DENIED : '"key":');
  });

  test.each([
    ["its own user", "alice", true],
    ["another user", "bob", false],
  ])("a snapshot meets the revocation of %s", async (_, name, isEnded) => {
    const { url, root, logIn, put } = await startMember();
    for (let index = 0; index < 30; index++) await put(`a/${String(index)}`, "x".repeat(1_000_000));
    for (const user of ["alice", "bob"]) await root.auth.userGrantRole({ user, role: "root" });
    const response = await post(url, "maintenance/snapshot", await logIn("alice"), {});
    await root.auth.userRevokeRole({ name, role: "root" });
    const lines = await response.text();
    expect([lines.slice(-200).includes(DENIED), lines.length < 30_000_000]).toEqual([isEnded, isEnded]);
  });
});

test("when authentication is enabled, a watch continues only if its client can log in", async () => {
  const { url, root, client, put } = await startMember({ isEnabled: false });
  const [anonymous, alice] = [client, connect(url, "alice")].map((watcher) =>
    collect(watchChanges(watcher, { ...under("a"), startRevision: 1 }), ({ events }) =>
      events.map(({ kv }) => text(kv?.value)),
    ),
  );
  await put("a/key", "public");
  await expect.poll(() => [anonymous, alice]).toEqual([["public"], ["public"]]);
  await root.auth.authEnable({});
  await put("a/key", "secret");
  await expect.poll(() => alice).toEqual(["public", "secret"]);
  await expect.poll(() => anonymous).toEqual(["public", expect.stringContaining("user name is empty")]);
});

test.each([
  ["its own user", "alice", DENIED],
  ["another user", "bob", "ended"],
])("a snapshot and a range stream meet the revocation of %s", async (_, name, outcome) => {
  const { root, client, logIn, put } = await startMember();
  for (let index = 0; index < 60; index++) await put(`a/${String(index)}`, "x".repeat(1_000_000));
  for (const user of ["alice", "bob"]) await root.auth.userGrantRole({ user, role: "root" });
  const alice = await logIn("alice");
  const streams = [client.maintenance.snapshot({}, alice), client.kv.rangeStream(under("a"), alice)];
  const readers = streams.map((stream): AsyncIterator<unknown> => stream[Symbol.asyncIterator]());
  for (const reader of readers) await reader.next();
  for (const role of ["root", name]) await root.auth.userRevokeRole({ name, role });
  const outcomes = readers.map((reader) => collect({ [Symbol.asyncIterator]: () => reader }, () => []));
  await expect.poll(() => outcomes).toEqual([[outcome], [outcome]]);
});

test("when authentication is enabled, a client that can log in keeps its lease", async () => {
  const { url, root } = await startMember({ isEnabled: false });
  const lease = await KeptLease.grant(connect(url, "alice"), { ttlSeconds: 6 });
  const renewals = async (): Promise<number> =>
    Number(/^etcd_debugging_lease_renewed_total (\d+)/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
  await expect.poll(renewals).toBeGreaterThan(0);
  await root.auth.authEnable({});
  const before = await renewals();
  await expect.poll(async () => lease.lost.reason ?? (await renewals()) > before + 1).toBe(true);
  lease.stop();
});

describe("the gRPC proxy's caches", () => {
  const request = { key: bytes("a/key"), serializable: true };
  const read = (client: Client): Promise<string> =>
    client.kv.range(request).then(
      ({ kvs }) => text(kvs[0]?.value),
      (error: Error) => error.message,
    );

  test("a cached read follows a write that bypasses the proxy, and ends when authentication is enabled", async () => {
    const { url, root, put } = await startMember({ isEnabled: false });
    const { client } = await startProxy("kvorum", "grpc-proxy", [url]);
    await put("a/key", "old");
    expect(await read(client)).toBe("old");
    await put("a/key", "new");
    await expect.poll(() => read(client)).toBe("new");
    await root.auth.authEnable({});
    await expect.poll(() => read(client)).toBe("etcdserver: user name is empty");
  });

  test("an outdated token cannot renew a lease on the stream that it opened earlier", async () => {
    const member = await startMember();
    const { client } = await startProxy("kvorum", "grpc-proxy", [member.url]);
    const alice = await member.logIn("alice");
    const { ID } = await member.root.lease.leaseGrant({ TTL: 600n });
    await member.root.kv.put({ key: bytes("a/key"), lease: ID });
    const renew = async (metadata: Record<string, string>): Promise<string[]> => {
      const stream = client.lease.leaseKeepAlive({ metadata });
      await stream.send({ ID });
      return collect(stream, ({ TTL }) => [String(TTL)]);
    };
    const open = [await renew(alice.metadata), await renew({ authorization: alice.metadata.token })];
    await expect.poll(() => open).toEqual([["600"], ["600"]]);
    await member.root.auth.userDelete({ name: "bob" });
    const late = await renew(alice.metadata);
    await expect.poll(() => late).toEqual(["etcdserver: revision of auth store is old"]);
  });
});
