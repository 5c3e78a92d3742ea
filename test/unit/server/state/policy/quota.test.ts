import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { Access } from "#/server/api/services/access.ts";
import { writeWithinQuota, type GrowingCommand } from "#/server/api/services/policy/write-within-quota.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import type { Deferred } from "#/server/state/mvcc/deferred.ts";
import type { Fetching } from "#/server/state/mvcc/fetching.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { ActivePolicy } from "#/server/state/policy/active-policy.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { Permission_Type as PermissionType } from "#/server/lib/proto/gen/auth_pb.js";
import { PutRequestSchema, TxnRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { statusOf } from "#/server/lib/rpc/fault-status.ts";
import type { CallContext } from "#/server/lib/rpc/service.ts";
import { Code } from "#/server/lib/rpc/status.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

/** Returns a put whose key and value count as `size` bytes. Each has two bytes of encoding. */
const putOf = (key: string, size = 20) =>
  create(PutRequestSchema, { key: bytes(key), value: new Uint8Array(size - key.length - 4) });
const op = (key: string, size?: number) => ({ request: { case: "requestPut" as const, value: putOf(key, size) } });

function memberWith(...limits: readonly object[]) {
  const [member, policy] = [new TestMachine(), new ActivePolicy()];
  const { auth, mvcc } = member.machine;
  runToCompletion(policy.adopt(parsePolicy({ limits }), mvcc));
  /** The entries that the cluster has committed and this member has not applied. */
  const backlog: (() => unknown)[] = [];
  const node = {
    machine: member.machine,
    selfId: 1n,
    clusterId: 2n,
    raftStatus: { term: 2 },
    checkQuota: () => undefined,
    read: (work: Fetching<unknown>) => member.run(work),
    resolve: (deferred: Deferred<unknown>) => member.resolve(deferred),
    linearizable: async () => {
      for (const apply of backlog.splice(0)) apply();
    },
    propose: async (command: GrowingCommand, caller?: { username: string; revision: number }) => {
      await new Promise(setImmediate);
      const header = caller && { username: caller.username, authRevision: BigInt(caller.revision) };
      return member.apply({ ...command, ...(header && { header }) });
    },
  } as unknown as Node;
  const write = (command: GrowingCommand, { username = "", isMarked = false } = {}) => {
    const access = new Access({ node, tokens: { kind: "none" }, trustsCertificates: false });
    access.caller = () => ({ username, revision: auth.revision });
    const call = { metadata: () => (isMarked ? "true" : undefined) } as unknown as CallContext;
    return writeWithinQuota({ node, access, policy }, call, command).then(
      () => "ok",
      (error: unknown) => statusOf(error) ?? error,
    );
  };
  return {
    member,
    backlog,
    write,
    put: (key: string, size?: number) => write({ put: putOf(key, size) }),
    txn: (init: MessageInitShape<typeof TxnRequestSchema>) => write({ txn: create(TxnRequestSchema, init) }),
  };
}

const refusal = (part: string) => ({ code: Code.RESOURCE_EXHAUSTED, message: expect.stringContaining(part) });

test("a full tenant gets an error that names the prefix, the limit, the usage and the remedy", async () => {
  const { put } = memberWith({ eachUnder: "/", bytes: 100 });
  expect(await put("/a/1", 100)).toBe("ok");
  expect(await put("/a/2")).toEqual({
    code: Code.RESOURCE_EXHAUSTED,
    message:
      'kvorum: quota exceeded for prefix "/a/": it uses 100 of 100 bytes, and this write would add 20; ' +
      "delete keys under the prefix, or raise its limit",
  });
  expect([await put("/b/1", 100), await put("elsewhere", 120)]).toEqual(["ok", "ok"]);
});

test("updates may exceed the byte quota by a tenth", async () => {
  const { put } = memberWith({ prefix: "/a/", bytes: 100, keys: 1 });
  expect([await put("/a/1", 100), await put("/a/1", 110)]).toEqual(["ok", "ok"]);
  expect(await put("/a/1", 111)).toEqual(refusal("110 of 100 bytes"));
});

test("a tenant far above its quota can still rewrite and shrink its values, at any revision", async () => {
  const { put, member } = memberWith({ prefix: "/a/", bytes: 10, keys: 0 });
  member.apply({ put: putOf("/a/1", 100) });
  for (let i = 0; i < 200; i++) expect(await put("/a/1", 100)).toBe("ok");
  expect(await put("/a/1", 90)).toBe("ok");
});

test("every quota that contains a key applies, and an entry for one tenant replaces that of its group", async () => {
  const { put } = memberWith({ prefix: "/", keys: 4 }, { eachUnder: "/", keys: 1 }, { prefix: "/big/", keys: 10 });
  expect(await put("/a/1")).toBe("ok");
  expect(await put("/a/2")).toEqual(refusal('"/a/": it uses 1 of 1 keys'));
  for (const key of ["/big/1", "/big/2", "/big/3"]) expect(await put(key)).toBe("ok");
  expect(await put("/big/4")).toEqual(refusal('"/": it uses 4 of 4 keys'));
});

test("a transaction is judged by its larger branch, also in nested transactions", async () => {
  const { txn } = memberWith({ prefix: "/a/", keys: 2 });
  const nested = { request: { case: "requestTxn" as const, value: { failure: [op("/a/2"), op("/a/3")] } } };
  expect(await txn({ failure: [op("/a/1"), nested] })).toEqual(refusal("would add 3"));
  expect(await txn({ success: [op("/a/1"), op("/a/2"), op("/b/1")], failure: [op("/a/3"), op("/a/4")] })).toBe("ok");
});

test("concurrent writes through one member do not exceed the quota together", async () => {
  const { put, member } = memberWith({ prefix: "/a/", keys: 3 });
  await Promise.all(Array.from({ length: 10 }, (_, i) => put(`/a/${String(i)}`)));
  expect(member.machine.mvcc.keyCount).toBe(3);
});

test("concurrent transactions cannot each spend the space of the same shrinking value", async () => {
  const { put, txn } = memberWith({ prefix: "/a/", bytes: 200 });
  await put("/a/0", 100);
  const results = await Promise.all(["/a/1", "/a/2"].map((key) => txn({ success: [op("/a/0", 10), op(key, 90)] })));
  expect(results).toEqual(["ok", refusal("190 of 200 bytes")]);
});

test("a write that fails gives its share of the quota back", async () => {
  const { put, write } = memberWith({ prefix: "/a/", keys: 1 });
  expect(await write({ put: { ...putOf("/a/1"), lease: 9n } })).toMatchObject({ code: Code.NOT_FOUND });
  expect(await put("/a/1")).toBe("ok");
});

test("a member that is behind applies a recent deletion before it refuses", async () => {
  const { put, member, backlog } = memberWith({ prefix: "/a/", keys: 1 });
  await put("/a/1");
  backlog.push(() => member.delete("/a/1"));
  expect(await put("/a/2")).toBe("ok");
});

test("with auth enabled, only root's mark exempts, and a caller without permission learns no usage", async () => {
  const { write, member } = memberWith({ prefix: "/a/", keys: 0 });
  expect(await write({ put: putOf("/a/1") }, { isMarked: true })).toBe("ok");
  for (const name of ["root", "owner", "other"]) {
    member.apply({ authUserAdd: { name, options: { noPassword: true } } });
    member.apply({ authRoleAdd: { name } });
    member.apply({ authUserGrantRole: { user: name, role: name } });
  }
  const perm = { permType: PermissionType.WRITE, key: bytes("/a/"), rangeEnd: bytes("/a0") };
  member.apply({ authRoleGrantPermission: { name: "owner", perm } });
  member.apply({ authEnable: {} });
  const put = putOf("/a/2");
  expect(await write({ put }, { username: "other" })).toMatchObject({ code: Code.PERMISSION_DENIED });
  expect(await write({ put }, { username: "owner", isMarked: true })).toEqual(refusal("1 of 0 keys"));
  expect(await write({ put }, { username: "root" })).toEqual(refusal("1 of 0 keys"));
  expect(await write({ put }, { username: "root", isMarked: true })).toBe("ok");
});
