import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { auditCalls } from "#/server/api/services/audit/audit-calls.ts";
import { AuditJson } from "#/server/api/services/audit/audit-json.ts";
import { auditLeaseExpiry } from "#/server/api/services/audit/audit-lease-expiry.ts";
import { AuditLog } from "#/server/api/services/audit/audit-log.ts";
import { AUDITED_METHODS } from "#/server/api/services/audit/audited-methods.ts";
import { byteString } from "#/server/lib/base/byte-string.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { keyOfText } from "#/server/state/policy/key-text.ts";
import { parsePolicy } from "#/server/state/policy/parse-policy.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

const METHODS = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election, Membership].flatMap(
  ({ methods }) => methods,
);
const EVERYTHING = { operations: ["Read", "Write", "Admin", "Login", "Denied"] };

/** An audit log whose node runs time slices one event-loop iteration apart, and counts them. */
function auditedMember(...rules) {
  const texts: string[] = [];
  const counts = { slices: 0 };
  const read = (work) => {
    counts.slices++;
    return work.next().done ? undefined : new Promise(setImmediate).then(() => read(work));
  };
  const rights = { isAdmin: ({ username }) => username === "root" };
  const log = new AuditLog({
    node: { read, clock: { unixMs: () => 0 }, machine: { auth: { rights } } },
    policy: { policy: parsePolicy({ audit: { rules } }) },
    json: new AuditJson("m0"),
    write: (line) => texts.push(line),
  });
  /** Calls a method whose handler is `handle`, and returns the new lines. */
  const call = async (name, fields, handle = () => ({}), user = "shop") => {
    const request = create(METHODS.find((method) => method.name === name).input, fields);
    const handler = (_request, { audit }) => {
      audit.onAuthenticated(user);
      return handle(audit);
    };
    const [method] = auditCalls([{ name, kind: "unary", handle: handler }], log);
    const before = texts.length;
    try {
      await method.handle(request, { origin: { remote: "10.0.0.1:5", peerCommonName: () => "" } });
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
    }
    return texts.slice(before).map((text) => JSON.parse(text));
  };
  return { log, texts, counts, call };
}

const outcome = (keys, isTombstone = true) => ({
  revision: 9,
  changes: keys.map((name) => ({ name, version: { isTombstone } })),
});
const changing = (keys, isTombstone?) => (audit) => {
  audit.onProposed();
  audit.onApplied(outcome(keys, isTombstone));
  return {};
};
const failing = (fault, before?) => async (audit) => {
  before?.(audit);
  throw new DomainError(fault);
};
const proposing = (audit) => audit.onProposed();
const range = (key, rangeEnd = "") => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
const operation = (kind, value) => ({ request: { case: kind, value } });

test("a put's line has the caller, the key and the revision", async () => {
  const { call, texts } = auditedMember({ prefix: "/a/", operations: ["Write"] });
  await call("Put", { key: bytes("/a/1"), value: bytes("secret") }, changing(["/a/1"], false));
  expect(texts).toEqual([
    '{"kind":"audit","time":"1970-01-01T00:00:00.000Z","member":"m0","user":"shop","address":"10.0.0.1:5",' +
      '"method":"Put","result":"OK","revision":9,"changed":1,"keys":[{"action":"put","key":"/a/1"}]}\n',
  ]);
});

test.each([
  ["/é", "/é"],
  ["/a\\x41\n", "/a\\x5cx41\\x0a"],
  ["/\u009B", "/\\xc2\\x9b"],
  [Uint8Array.of(0x2f, 0xff), "/\\xff"],
])("the key %j appears as %s", async (key, text) => {
  const [line] = await auditedMember(EVERYTHING).call("Range", { key: typeof key === "string" ? bytes(key) : key });
  expect(line.keys).toEqual([{ action: "read", key: text }]);
});

test("every method has an operation, except those that change nothing and return no keys", () => {
  const others = METHODS.map(({ name }) => name).filter((name) => !(name in AUDITED_METHODS));
  expect(others.join(" ")).toBe(
    "Watch LeaseKeepAlive LeaseLeases MemberList Status Hash HashKV AuthStatus UserGet UserList " +
      "RoleGet RoleList Observe",
  );
});

test("no line holds a request's password, hash or value, and an empty request is valid", async () => {
  const { call, texts } = auditedMember(EVERYTHING);
  const urls = ["http://me:secret@peer:2380"];
  const secrets = {
    password: "secret",
    hashedPassword: "secret",
    value: bytes("secret"),
    peerURLs: urls,
    peerUrls: urls,
  };
  for (const { name } of METHODS) {
    await call(name, secrets, () => ({ token: "secret" }));
    expect(await call(name, {}, failing("permission-denied"))).toMatchObject([{ method: name, result: "Denied" }]);
  }
  expect(texts.join("")).toContain('"peers":"peer:2380"');
  expect(texts.join("")).not.toContain("secret");
});

describe("a rule", () => {
  const permission = { name: "r", perm: range("/", "0") };
  test.each([
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("/a/1"), undefined, true],
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("/a"), undefined, false],
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("/", "/a/"), undefined, false],
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("/", "/a/1"), undefined, true],
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("\0", "\0"), undefined, true],
    [{ prefix: "/a/", operations: ["Read"] }, "Range", range("/a0", "\0"), undefined, false],
    [{ prefix: "/a/", operations: ["Read"] }, "Put", range("/a/1"), undefined, false],
    [{ prefix: "/a/", operations: ["Read"] }, "Put", { ...range("/a/1"), prevKv: true }, undefined, true],
    [{ prefix: "/a/", operations: ["Read"] }, "Snapshot", {}, undefined, true],
    [{ prefix: "/a/", operations: ["Write"] }, "Range", range("/a/1"), "permission-denied", false],
    [{ prefix: "/a/", operations: ["Write"] }, "Put", range("/a/1"), "quota-exceeded", true],
    [{ prefix: "/a/", operations: ["Write"] }, "Lock", { name: bytes("/a") }, "permission-denied", true],
    [{ prefix: "/a/", operations: ["Write"] }, "LeaseGrant", {}, undefined, false],
    [{ prefix: "/a/", operations: ["Admin"] }, "RoleGrantPermission", permission, undefined, true],
    [{ prefix: "/a/", operations: ["Denied"] }, "Range", range("/a/1"), "permission-denied", true],
    [{ prefix: "/a/", operations: ["Denied"] }, "LeaseRevoke", {}, "permission-denied", true],
    [{ operations: ["Denied"] }, "Put", range("/a/1"), "quota-exceeded", false],
    [{ operations: ["Denied"] }, "Status", {}, "invalid-auth-token", true],
    [{ operations: ["Denied"] }, "Authenticate", {}, "auth-failed", true],
    [{ operations: ["Admin"] }, "Alarm", { action: 0 }, undefined, false],
    [{ operations: ["Admin"] }, "Alarm", { action: 2 }, undefined, true],
    [{ user: "shop", operations: ["Write"] }, "LeaseGrant", {}, undefined, true],
    [{ user: "web", operations: ["Write"] }, "Put", range("/a/1"), undefined, false],
    [{ user: "web", operations: ["Login"] }, "Authenticate", { name: "web" }, undefined, true],
  ])("%j, for %s (case %#)", async (rule, method, request, fault, isSelected) => {
    const lines = await auditedMember(rule).call(method, request, fault && failing(fault));
    expect(lines).toHaveLength(Number(isSelected));
  });

  test("matches a deletion by the keys that it removed, and lists only those that it selects", async () => {
    const { call } = auditedMember({ prefix: "/a/", operations: ["Write"] }, { prefix: "/b/", operations: ["Write"] });
    expect(await call("DeleteRange", range("/", "0"), changing(["/c/1"]))).toEqual([]);
    expect(await call("LeaseRevoke", { ID: 255n }, changing(["/a/1", "/b/1", "/c/1"]))).toMatchObject([
      { changed: 3, target: { lease: "ff" }, keys: [{ action: "delete", key: "/a/1" }, { key: "/b/1" }] },
    ]);
  });

  test("finds the reads of the branches that ran in a transaction that can write", async () => {
    const get = (key) => operation("requestRange", range(key));
    const nested = operation("requestTxn", {
      compare: [range("/a/if")],
      success: [get("/a/no")],
      failure: [get("/a/yes")],
    });
    const request = { success: [get("/a/skipped"), operation("requestPut", range("/a/put"))], failure: [nested] };
    const response = {
      succeeded: false,
      responses: [{ response: { case: "responseTxn", value: { succeeded: false } } }],
    };
    const [line] = await auditedMember({ prefix: "/a/", operations: ["Read"] }).call("Txn", request, () => response);
    expect(line).toMatchObject({ branch: "failure", result: "Unchanged", keys: [{ key: "/a/if" }, { key: "/a/yes" }] });
  });
});

test.each([
  ["Put", failing("canceled", proposing), "shop", "Unknown"],
  ["Put", failing("timeout", proposing), "shop", "Unknown"],
  ["Put", failing("stopped", proposing), "shop", "Unknown"],
  ["Put", failing("canceled"), "shop", "Failed"],
  ["Put", failing("request-too-large", proposing), "shop", "Failed"],
  ["Put", failing("damaged", changing(["/a"], false)), "shop", "OK"],
  ["DeleteRange", changing([]), "shop", "Unchanged"],
  ["MemberRemove", failing("timeout"), "root", "Unknown"],
  ["UserDelete", failing("user-not-found"), "root", "Failed"],
  ["UserDelete", failing("user-not-found"), "shop", "Denied"],
])("the result of %s tells whether it took effect (case %#)", async (method, handle, user, result) => {
  expect(await auditedMember(EVERYTHING).call(method, range("/a"), handle, user)).toMatchObject([{ result }]);
});

test("a lock gets a line for its key while it still waits, and one for the removal of that key", async () => {
  const { call, texts } = auditedMember({ prefix: "/a/", operations: ["Write"] });
  const lines = await call("Lock", { name: bytes("/a") }, async (audit) => {
    changing(["/a/1f"], false)(audit);
    expect(texts).toHaveLength(1);
    await failing("canceled", changing(["/a/1f"]))(audit);
  });
  expect(lines.map(({ keys }) => keys)).toEqual([
    [{ action: "put", key: "/a/1f" }],
    [{ action: "delete", key: "/a/1f" }],
  ]);
});

test("an expiry gets a line if it deleted a selected key or may have, but not if it was refused", async () => {
  const { log, texts } = auditedMember({ prefix: "/a/", operations: ["Write"] });
  let expire;
  auditLeaseExpiry({ onExpiry: (listener) => (expire = listener) }, log);
  expire(1n, Promise.resolve(outcome(["/a/1"])));
  expire(2n, Promise.resolve(outcome(["/b/1"])));
  expire(3n, Promise.resolve({ ...outcome([]), fault: "lease-not-found" }));
  expire(4n, Promise.reject(new DomainError("too-many-requests")));
  expire(5n, Promise.reject(new DomainError("canceled")));
  await new Promise(setImmediate);
  expect(texts.map((text) => JSON.parse(text))).toMatchObject([
    { method: "LeaseExpiry", result: "OK", revision: 9, target: { lease: "1" } },
    { method: "LeaseExpiry", result: "Unknown", target: { lease: "5" } },
  ]);
});

test("a large deletion is matched in time slices, and its line summarizes the keys that do not fit", async () => {
  const { call, counts } = auditedMember({ prefix: "/a/", operations: ["Write"] });
  const keys = Array.from({ length: 10_000 }, (_, n) => `/a/${String(n).padStart(4, "0")}`);
  const [line] = await call("DeleteRange", range("/", "0"), changing(keys));
  const count = keys.length - line.keys.length;
  expect(line.omitted).toEqual({ count, deletions: count, first: keys[line.keys.length], last: "/a/9999" });
  expect(counts.slices).toBeGreaterThan(10);
});

test("any keys and names make one printable line below 16 KiB, from which the keys can be recovered", async () => {
  const { call, texts } = auditedMember(EVERYTHING);
  const unit = fc.constantFrom("a", "x", "0", "é", "😀", '"', "\\", "\n", "\u001B", "\u007F", "\u009B", "\uD800");
  const longest = new Uint8Array(2000);
  const key = fc.oneof(
    fc.uint8Array({ minLength: 1 }),
    fc.string({ unit, minLength: 1 }).map(bytes),
    fc.constant(longest),
  );
  const name = fc.oneof(fc.string({ unit }), fc.constant("\0".repeat(2000)));
  await fc.assert(
    fc.property(fc.array(key, { minLength: 1 }), name, async (keys, user) => {
      const success = keys.map((from) => operation("requestDeleteRange", { key: from, rangeEnd: from }));
      const [line] = await call("Txn", { success }, undefined, user);
      expect(keyOfText(line.keys[0].key)).toBe(byteString(keys[0]).slice(0, 512));
      expect(line.keys.length + (line.omitted?.count ?? 0)).toBe(keys.length);
      expect(texts.at(-1)).toMatch(/^\P{Cc}+\n$/u);
      expect(Buffer.byteLength(texts.at(-1))).toBeLessThan(16 * 1024);
    }),
  );
});

test("a deletion that was written in pieces gets the same line as any other", async () => {
  const lines = [];
  for (const pieceBytes of [undefined, 10_000]) {
    const member = new TestMachine({ pieceBytes });
    for (let n = 0; n < 2500; n++) member.put(`/shop/${n}`, "");
    const deletion = member.delete("/shop/", "/shop0");
    expect(deletion.piecedChanges !== undefined).toBe(pieceBytes !== undefined);
    const { texts, call } = auditedMember(EVERYTHING);
    await call("DeleteRange", range("/shop/", "/shop0"), (audit) => audit.onApplied(deletion) ?? {});
    await expect.poll(() => texts.length).toBe(1);
    lines.push(JSON.parse(texts[0]));
  }
  expect([lines[1], lines[1].changed]).toEqual([lines[0], 2500]);
});
