import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { Client } from "../../../server/client/client.ts";
import { watchChanges } from "../../../server/client/watch-changes.ts";
import { Permission_Type as PermissionType } from "../../../server/proto/gen/auth_pb.js";
import type { WatchResponse } from "../../../server/proto/gen/rpc_pb.js";
import { startProxy } from "../../conformance/proxy/running-proxy.ts";
import { bytes } from "../../support/clients/etcd-client.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { createCluster } from "../../support/members/start-members.ts";

const DENIED = "etcdserver: permission denied";
const CANCELED: unknown = expect.stringMatching(`^canceled: .*${DENIED}$`);
const under = (name: string) => ({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) });
const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();

function connect(endpoint: string, name?: string): Client {
  const client = new Client({ endpoints: [endpoint], ...(name && { user: { name, password: "secret" } }) });
  onTestFinished(() => client.close());
  return client;
}

/** Starts a member with signed tokens. Alice and Bob each have a role of their name, for `a/` and `b/`. */
async function startMember({ tokenTtl = "5m", isEnabled = true } = {}) {
  const cluster = await createCluster({ binary: serverBinary("source-3.7"), size: 1 });
  const [member, keyFile] = [cluster.member(0), join(cluster.folder, "token.key")];
  writeFileSync(keyFile, "a key for the test's tokens, of 32 bytes or more");
  member.start("--bcrypt-cost=4", `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile},ttl=${tokenTtl}`);
  await member.ready();
  const root = connect(member.clientUrl, "root");
  for (const name of ["root", "alice", "bob"]) {
    await root.auth.userAdd({ name, password: "secret" });
    await root.auth.roleAdd({ name });
    await root.auth.userGrantRole({ user: name, role: name });
    for (const prefix of ["a", "b"])
      await root.auth.roleGrantPermission({ name, perm: { permType: PermissionType.READWRITE, ...under(prefix) } });
  }
  if (isEnabled) await root.auth.authEnable({});
  /** Returns the options of calls that keep one token, so that no second login hides a failure. */
  const logIn = async (name: string) => ({
    metadata: { token: (await root.auth.authenticate({ name, password: "secret" })).token },
  });
  const put = (key: string, value: string) => root.kv.put({ key: bytes(key), value: bytes(value) });
  return { url: member.clientUrl, root, client: connect(member.clientUrl), logIn, put };
}

type Member = Awaited<ReturnType<typeof startMember>>;
type Login = Awaited<ReturnType<Member["logIn"]>>;

/** Collects a stream's messages in the background, followed by "ended" or its error. */
function collect<T>(stream: AsyncIterable<T>, describeMessage: (message: T) => readonly string[]): string[] {
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const message of stream) seen.push(...describeMessage(message));
  };
  read().then(
    () => seen.push("ended"),
    (error: Error) => seen.push(error.message),
  );
  return seen;
}

function describeWatch({ created, canceled, cancelReason, events }: WatchResponse): readonly string[] {
  const values = events.map(({ kv }) => text(kv?.value));
  return [...(created ? ["created"] : []), ...(canceled ? [`canceled: ${cancelReason}`] : []), ...values];
}

/** Watches each prefix on one stream. The result leaves out the first responses, which confirm the watches. */
async function watch(client: Client, login: Login | undefined, ...prefixes: string[]): Promise<string[]> {
  const stream = client.watch.watch(login);
  const seen = collect(stream, describeWatch);
  for (const prefix of prefixes) await stream.send({ requestUnion: { case: "createRequest", value: under(prefix) } });
  await expect.poll(() => seen).toEqual(prefixes.map(() => "created"));
  seen.length = 0;
  return seen;
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "acquired",
    (error: Error) => error.message,
  );

/** Makes root hold the lock and lead the election. Then starts all of Alice's calls that wait. */
async function startWaitingCalls({ root, put }: Member, client: Client, alice: Login) {
  const [{ ID: rootLease }, { ID: lease }] = [
    await root.lease.leaseGrant({ TTL: 600n }),
    await root.lease.leaseGrant({ TTL: 600n }),
  ];
  const [lockName, name] = [bytes("a/lock"), bytes("a/election")];
  await root.lock.lock({ name: lockName, lease: rootLease });
  const { leader } = await root.election.campaign({ name, lease: rootLease, value: bytes("first") });
  const options = { ...alice, timeoutMs: 20_000 };
  const waiters = [
    outcomeOf(client.lock.lock({ name: lockName, lease }, options)),
    outcomeOf(client.election.campaign({ name, lease, value: bytes("alice") }, options)),
  ];
  const observed = collect(client.election.observe({ name }, alice), ({ kv }) => [text(kv?.value)]);
  await expect.poll(async () => (await root.lease.leaseTimeToLive({ ID: lease, keys: true })).keys).toHaveLength(2);
  await expect.poll(() => observed).toEqual(["first"]);
  const keepAlive = client.lease.leaseKeepAlive(alice);
  const renewals = collect(keepAlive, ({ TTL }) => [String(TTL)]);
  await keepAlive.send({ ID: lease });
  await expect.poll(() => renewals).toEqual(["600"]);
  const watched = await watch(client, alice, "b");
  const proceed = async (): Promise<void> => {
    await keepAlive.send({ ID: lease });
    await put("b/key", "later");
    await root.election.proclaim({ leader, value: bytes("second") });
  };
  return { waiters, observed, renewals, watched, proceed, release: () => root.lease.leaseRevoke({ ID: rootLease }) };
}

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
        observed: ["first", "ended"],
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

test("a new password ends the renewals of a stream that has the old token", async () => {
  const member = await startMember();
  const calls = await startWaitingCalls(member, member.client, await member.logIn("alice"));
  await member.root.auth.userChangePassword({ name: "alice", password: "new" });
  await calls.proceed();
  await expect.poll(() => calls.renewals).toEqual(["600", "etcdserver: revision of auth store is old"]);
});

const post = (url: string, path: string, { metadata }: Login, request: object): Promise<Response> =>
  fetch(`${url}/v3/${path}`, {
    method: "POST",
    headers: { authorization: metadata.token },
    body: JSON.stringify(request),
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
    await expect.poll(() => observed.join("")).toContain(isEnded ? "ended" : btoa("second"));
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
