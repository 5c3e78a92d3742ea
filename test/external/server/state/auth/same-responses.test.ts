import { expect, test } from "vitest";
import type { CallOptions } from "#/server/client/calls.ts";
import { Client } from "#/server/client/client.ts";
import { Permission_Type as Type } from "#/server/lib/proto/gen/auth_pb.js";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { comparableResponse } from "#/test/support/clients/comparable-responses.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";

type Call = (client: Client, options: CallOptions) => Promise<unknown>;

const range = (key: string, rangeEnd = "") => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
const put =
  (key: string, extraFields: object = {}): Call =>
  (client, options) =>
    client.kv.put({ key: bytes(key), value: bytes("v"), ...extraFields }, options);
const get =
  (key: string, rangeEnd = "", serializable = false): Call =>
  (client, options) =>
    client.kv.range({ ...range(key, rangeEnd), serializable }, options);
const del =
  (key: string, rangeEnd = "", prevKv = false): Call =>
  (client, options) =>
    client.kv.deleteRange({ ...range(key, rangeEnd), prevKv }, options);
const txn =
  (request: Parameters<Client["kv"]["txn"]>[0]): Call =>
  (client, options) =>
    client.kv.txn(request, options);
const rangeOp = (key: string) => ({ request: { case: "requestRange" as const, value: range(key) } });
const putOp = (key: string, lease = 0n) => ({
  request: { case: "requestPut" as const, value: { key: bytes(key), lease } },
});
const addUser =
  (name: string, password = ""): Call =>
  (client, options) =>
    client.auth.userAdd({ name, password, options: { noPassword: password === "" } }, options);
const grantPermission =
  (name: string, permType: Type, key: string, rangeEnd = ""): Call =>
  (client, options) =>
    client.auth.roleGrantPermission({ name, perm: { permType, ...range(key, rangeEnd) } }, options);
/**
 * Wraps a call and discards its response. The response differs between any two clusters, so only success or failure is
 * compared.
 */
const ignoreResponse =
  (call: Call): Call =>
  async (client, options) => {
    await call(client, options);
    return {};
  };

/**
 * The calls that create the users, roles, keys and leases and enable auth, mixed with invalid calls. alice may read and
 * write keys with the prefix `a`, read `r` and write `w`. bob has no permissions. carol can authenticate only with a
 * certificate.
 */
const SETUP: Readonly<Record<string, Call>> = {
  "enable auth without a root user": (client, options) => client.auth.authEnable({}, options),
  root: addUser("root", "rootpw"),
  "add root again": addUser("root", "x"),
  "enable auth before root has its role": (client, options) => client.auth.authEnable({}, options),
  "grant root its role": (client, options) => client.auth.userGrantRole({ user: "root", role: "root" }, options),
  alice: addUser("alice", "alicepw"),
  bob: addUser("bob", "bobpw"),
  carol: addUser("carol"),
  "add a user without a name": addUser("", "x"),
  "use a password that is too long": addUser("dave", "x".repeat(73)),
  "add a role": (client, options) => client.auth.roleAdd({ name: "some" }, options),
  "add a role without a name": (client, options) => client.auth.roleAdd({ name: "" }, options),
  "grant alice a role": (client, options) => client.auth.userGrantRole({ user: "alice", role: "some" }, options),
  "grant alice the role again": (client, options) =>
    client.auth.userGrantRole({ user: "alice", role: "some" }, options),
  "grant an unknown role": (client, options) => client.auth.userGrantRole({ user: "alice", role: "x" }, options),
  "grant a role to an unknown user": (client, options) =>
    client.auth.userGrantRole({ user: "x", role: "some" }, options),
  "grant access to a range": grantPermission("some", Type.READWRITE, "a", "b"),
  "grant read access to a key": grantPermission("some", Type.READ, "r"),
  "grant write access to a key": grantPermission("some", Type.WRITE, "w"),
  "grant without a permission": (client, options) => client.auth.roleGrantPermission({ name: "some" }, options),
  "grant without a key": grantPermission("some", Type.READ, ""),
  "grant access to an empty range": grantPermission("some", Type.READ, "b", "a"),
  "log in while auth is disabled": (client, options) =>
    client.auth.authenticate({ name: "alice", password: "alicepw" }, options),
  state: (client, options) => client.auth.authStatus({}, options),
  keys: put("a1"),
  "put another key": put("z"),
  "alice's lease": (client, options) => client.lease.leaseGrant({ ID: 1n, TTL: 1000n }, options),
  "another lease": (client, options) => client.lease.leaseGrant({ ID: 2n, TTL: 1000n }, options),
  "a key with alice's lease": put("a2", { lease: 1n }),
  "a key with the other lease": put("z2", { lease: 2n }),
  "enable auth": (client, options) => client.auth.authEnable({}, options),
};

/** The calls that each caller makes, in this order. */
const CALLS: Readonly<Record<string, Call>> = {
  "get a permitted key": get("a1"),
  "get a permitted range": get("a", "b", true),
  "get beyond the permitted range": get("a", "c"),
  "get all": get("\0", "\0"),
  "get without a key": get(""),
  "get a write-only key": get("w"),
  "put a permitted key": put("a1", { prevKv: true }),
  "put a read-only key": put("r"),
  "put a write-only key": put("w"),
  "put a write-only key with prevKv": put("w", { prevKv: true }),
  "put with alice's lease": put("a3", { lease: 1n }),
  "put with the other lease": put("a3", { lease: 2n }),
  "put with an unknown lease": put("a3", { lease: 9n }),
  "delete a permitted key": del("a3", "", true),
  "delete beyond the permitted range": del("a", "\0"),
  "a permitted txn": txn({ compare: [range("r")], success: [putOp("w")], failure: [rangeOp("a1")] }),
  "a txn that compares a write-only key": txn({ compare: [range("w")], success: [rangeOp("a1")] }),
  "a read-only txn": txn({ success: [rangeOp("a1")], failure: [rangeOp("r")] }),
  "a txn that reads a forbidden key": txn({ success: [rangeOp("a1")], failure: [rangeOp("z")] }),
  "an empty txn": txn({}),
  "a nested txn": txn({ failure: [{ request: { case: "requestTxn", value: { success: [putOp("z")] } } }] }),
  "a txn with a lease": txn({ success: [putOp("a3", 2n)] }),
  compact: (client, options) => client.kv.compact({ revision: 1n }, options),
  "grant a lease": (client, options) => client.lease.leaseGrant({ ID: 1n, TTL: 10n }, options),
  "revoke an unknown lease": (client, options) => client.lease.leaseRevoke({ ID: 7n }, options),
  "get the keys of alice's lease": ignoreResponse((client, options) =>
    client.lease.leaseTimeToLive({ ID: 1n, keys: true }, options),
  ),
  "get the keys of the other lease": ignoreResponse((client, options) =>
    client.lease.leaseTimeToLive({ ID: 2n, keys: true }, options),
  ),
  "get the TTL of the other lease": ignoreResponse((client, options) =>
    client.lease.leaseTimeToLive({ ID: 2n }, options),
  ),
  "get an unknown lease": (client, options) => client.lease.leaseTimeToLive({ ID: 9n, keys: true }, options),
  "list leases": ignoreResponse((client, options) => client.lease.leaseLeases({}, options)),
  "renew alice's lease": (client, options) => firstResponse(client.lease.leaseKeepAlive(options), { ID: 1n }),
  "renew the other lease": (client, options) => firstResponse(client.lease.leaseKeepAlive(options), { ID: 2n }),
  "renew an unknown lease": (client, options) => firstResponse(client.lease.leaseKeepAlive(options), { ID: 9n }),
  "watch a permitted range": (client, options) => firstWatchResponse(client, options, "a", "b"),
  "watch beyond the permitted range": (client, options) => firstWatchResponse(client, options, "a", "\0"),
  "watch from a negative revision": (client, options) => firstWatchResponse(client, options, "z", "", -1n),
  members: ignoreResponse((client, options) => client.cluster.memberList({}, options)),
  "add a member with a bad URL": (client, options) => client.cluster.memberAdd({ peerURLs: ["x"] }, options),
  "remove an unknown member": (client, options) => client.cluster.memberRemove({ ID: 5n }, options),
  "promote an unknown member": (client, options) => client.cluster.memberPromote({ ID: 5n }, options),
  status: ignoreResponse((client, options) => client.maintenance.status({}, options)),
  alarms: (client, options) => client.maintenance.alarm({ action: AlarmAction.GET }, options),
  disarm: (client, options) =>
    client.maintenance.alarm({ action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE }, options),
  defragment: (client, options) => client.maintenance.defragment({}, options),
  hash: ignoreResponse((client, options) => client.maintenance.hash({}, options)),
  "hash of keys": ignoreResponse((client, options) => client.maintenance.hashKV({}, options)),
  "move the leader": (client, options) => client.maintenance.moveLeader({ targetID: 5n }, options),
  snapshot: ignoreResponse((client, options) => drain(client.maintenance.snapshot({}, options))),
  "auth status": (client, options) => client.auth.authStatus({}, options),
  "add a user": (client, options) => client.auth.userAdd({ name: "", password: "x" }, options),
  "get the user alice": (client, options) => client.auth.userGet({ name: "alice" }, options),
  "get the user root": (client, options) => client.auth.userGet({ name: "root" }, options),
  "get an unknown user": (client, options) => client.auth.userGet({ name: "x" }, options),
  "list users": (client, options) => client.auth.userList({}, options),
  "delete root": (client, options) => client.auth.userDelete({ name: "root" }, options),
  "revoke root's role": (client, options) => client.auth.userRevokeRole({ name: "root", role: "root" }, options),
  "revoke a role that was not granted": (client, options) =>
    client.auth.userRevokeRole({ name: "bob", role: "some" }, options),
  "change the password of an unknown user": (client, options) =>
    client.auth.userChangePassword({ name: "x", password: "x" }, options),
  "get alice's role": (client, options) => client.auth.roleGet({ role: "some" }, options),
  "get the root role": (client, options) => client.auth.roleGet({ role: "root" }, options),
  "list roles": (client, options) => client.auth.roleList({}, options),
  "delete the root role": (client, options) => client.auth.roleDelete({ role: "root" }, options),
  "delete an unknown role": (client, options) => client.auth.roleDelete({ role: "x" }, options),
  "revoke a permission that was not granted": (client, options) =>
    client.auth.roleRevokePermission({ role: "some", ...range("a") }, options),
  "enable auth again": (client, options) => client.auth.authEnable({}, options),
};

const LOGINS: readonly (readonly [name: string, password: string])[] = [
  ["root", "rootpw"],
  ["alice", "alicepw"],
  ["bob", "bobpw"],
  ["alice", "wrong"],
  ["alice", ""],
  ["carol", ""],
  ["carol", "x"],
  ["nobody", "x"],
  ["", ""],
];

/** Changes that root makes. After each one, all callers repeat their calls. */
const CHANGES: Readonly<Record<string, Call>> = {
  "revoke a permission": (client, options) =>
    client.auth.roleRevokePermission({ role: "some", ...range("a", "b") }, options),
  "grant read access to all keys": grantPermission("some", Type.READ, "\0", "\0"),
  "delete a role": (client, options) => client.auth.roleDelete({ role: "some" }, options),
  "change alice's password": (client, options) =>
    client.auth.userChangePassword({ name: "alice", password: "new" }, options),
  "grant bob the root role": (client, options) => client.auth.userGrantRole({ user: "bob", role: "root" }, options),
  "delete a user": (client, options) => client.auth.userDelete({ name: "bob" }, options),
  "disable auth": (client, options) => client.auth.authDisable({}, options),
};

async function firstResponse<T>(
  stream: AsyncIterable<T> & { send(request: { ID: bigint }): Promise<void>; cancel(): void },
  request: { ID: bigint },
): Promise<unknown> {
  await stream.send(request);
  for await (const response of stream) {
    stream.cancel();
    return response;
  }
  return {};
}

async function firstWatchResponse(
  client: Client,
  options: CallOptions,
  key: string,
  rangeEnd: string,
  startRevision = 0n,
) {
  const stream = client.watch.watch(options);
  await stream.send({ requestUnion: { case: "createRequest", value: { ...range(key, rangeEnd), startRevision } } });
  for await (const response of stream) {
    stream.cancel();
    return response;
  }
  return {};
}

async function drain(stream: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of stream);
}

interface Server {
  readonly client: Client;
  readonly tokens: Map<string, string>;
}

test("every call gets the same response as from etcd, for anonymous callers, root and users with and without permissions, and after each auth change", async () => {
  const [etcd, kvorum] = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
  const servers = [etcd, kvorum].map(({ clientUrl }): Server => ({
    client: new Client({ endpoints: [clientUrl] }),
    tokens: new Map(),
  }));
  let callCount = 0;
  const differences: unknown[] = [];
  const compareCall = async (name: string, call: Call, caller = ""): Promise<void> => {
    const responses = await Promise.all(
      servers.map(({ client, tokens }) => {
        const token = caller === "an invalid token" ? "abcdefghijklmnop.1" : tokens.get(caller);
        const options = token === undefined ? {} : { metadata: { token } };
        return comparableResponse({ name, make: (target) => call(target, options) }, client);
      }),
    );
    callCount++;
    const [expected, actual] = responses;
    if (JSON.stringify(actual) === JSON.stringify(expected)) return;
    differences.push({ call: `${name}, sent by ${caller || "an anonymous caller"}`, expected, actual });
  };
  const compareAllCalls = async (): Promise<void> => {
    for (const caller of ["", "an invalid token", "bob", "alice", "root"]) {
      for (const [name, call] of Object.entries(CALLS)) await compareCall(name, call, caller);
    }
  };

  for (const [name, call] of Object.entries(SETUP)) await compareCall(name, call);
  for (const [name, password] of LOGINS) {
    const login: Call = (client) => client.auth.authenticate({ name, password });
    await compareCall(`login of ${name} with ${password}`, ignoreResponse(login));
  }
  for (const { client, tokens } of servers) {
    for (const [name, password] of LOGINS.slice(0, 3)) {
      tokens.set(name, (await client.auth.authenticate({ name, password })).token);
    }
  }
  await compareAllCalls();
  for (const [name, call] of Object.entries(CHANGES)) {
    await compareCall(name, call, "root");
    await compareAllCalls();
  }
  for (const { client } of servers) client.close();
  expect(differences).toEqual([]);
  process.stdout.write(`${callCount} calls matched etcd's responses\n`);
});
