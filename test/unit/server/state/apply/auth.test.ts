import { beforeEach, describe, expect, test } from "vitest";
import type { Fault } from "#/server/lib/base/domain-error.ts";
import { Permission_Type as Type } from "#/server/lib/proto/gen/auth_pb.js";
import {
  AuthenticateResponseSchema,
  AuthRoleGetResponseSchema,
  AuthRoleListResponseSchema,
  AuthStatusResponseSchema,
  AuthUserGetResponseSchema,
  AuthUserListResponseSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes, TestMachine, type RequestInit } from "#/test/support/storage/test-machine.ts";

let member: TestMachine;

type Command = Omit<RequestInit, "$typeName" | "$unknown" | "header">;

/** Enables auth. alice may read and write the range from `a` up to `b`, only read `r`, and only write `w`. */
beforeEach(() => {
  member = new TestMachine();
  member.put("a1", "1", 0n);
  member.apply({ leaseGrant: { ID: 1n, TTL: 60n } });
  member.apply({ leaseGrant: { ID: 2n, TTL: 60n } });
  member.put("a2", "2", 1n);
  member.put("x", "3", 2n);
  member.apply({ authUserAdd: { name: "root" } });
  member.apply({ authUserGrantRole: { user: "root", role: "root" } });
  member.apply({ authUserAdd: { name: "alice" } });
  member.apply({ authRoleAdd: { name: "reader" } });
  const grant = (permType: Type, key: string, rangeEnd = ""): void => {
    const perm = { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) };
    expect(member.apply({ authRoleGrantPermission: { name: "reader", perm } }).fault).toBe(undefined);
  };
  grant(Type.READWRITE, "a", "b");
  grant(Type.READ, "r");
  grant(Type.WRITE, "w");
  member.apply({ authUserGrantRole: { user: "alice", role: "reader" } });
  expect(member.apply({ authEnable: {} })).toMatchObject({ fault: undefined, applyEvents: [{ kind: "auth-enabled" }] });
});

function asUser(username: string, request: Command): RequestInit {
  const authRevision = username === "" ? 0n : BigInt(member.machine.auth.revision);
  return { ...request, header: { ID: 1n, username, authRevision } };
}

function faultFor(username: string, request: Command): Fault | undefined {
  return member.apply(asUser(username, request)).fault;
}

/** Applies a request as root and returns its facts, which are the state changes that the state machine reports. */
function factsFor(request: Command) {
  return member.apply(asUser("root", request)).applyEvents;
}

const key = (name: string, rangeEnd = "") => ({ key: bytes(name), rangeEnd: bytes(rangeEnd) });
const putOp = (name: string, extra: object = {}) => ({
  request: { case: "requestPut" as const, value: { key: bytes(name), value: bytes("v"), ...extra } },
});
const rangeOp = (name: string) => ({ request: { case: "requestRange" as const, value: key(name) } });
const deleteOp = (name: string, extra: object = {}) => ({
  request: { case: "requestDeleteRange" as const, value: { ...key(name), ...extra } },
});

describe("key permissions", () => {
  test.each<[what: string, request: Command, fault: Fault | undefined]>([
    ["a put to a writable key", { put: { key: bytes("a1") } }, undefined],
    ["a put to a read-only key", { put: { key: bytes("r") } }, "permission-denied"],
    ["a put with prevKv to a write-only key", { put: { key: bytes("w"), prevKv: true } }, "permission-denied"],
    ["a put to a write-only key", { put: { key: bytes("w") } }, undefined],
    ["a put with a lease whose keys are writable", { put: { key: bytes("a3"), lease: 1n } }, undefined],
    ["a put with a lease whose keys are not writable", { put: { key: bytes("a3"), lease: 2n } }, "permission-denied"],
    ["a put with a lease that does not exist", { put: { key: bytes("a3"), lease: 9n } }, "lease-not-found"],
    ["a range over readable keys", { range: key("a1", "b") }, undefined],
    ["a range that extends beyond the readable keys", { range: key("a1", "c") }, "permission-denied"],
    ["a range over a write-only key", { range: key("w") }, "permission-denied"],
    ["a deletion of writable keys", { deleteRange: key("a", "b") }, undefined],
    ["a deletion that extends beyond the writable keys", { deleteRange: key("a", "\0") }, "permission-denied"],
    ["a deletion with prevKv of a write-only key", { deleteRange: { ...key("w"), prevKv: true } }, "permission-denied"],
    ["revoking a lease whose keys are writable", { leaseRevoke: { ID: 1n } }, undefined],
    ["revoking a lease whose keys are not writable", { leaseRevoke: { ID: 2n } }, "permission-denied"],
    ["revoking a lease that does not exist", { leaseRevoke: { ID: 9n } }, "lease-not-found"],
    [
      "a txn whose operations are all permitted",
      { txn: { compare: [key("r")], success: [putOp("w")], failure: [rangeOp("a1")] } },
      undefined,
    ],
    ["a compare of a write-only key", { txn: { compare: [key("w")] } }, "permission-denied"],
    ["a compare of a range with unreadable keys", { txn: { compare: [key("a", "z")] } }, "permission-denied"],
    ["a forbidden operation in the success branch", { txn: { success: [putOp("r")] } }, "permission-denied"],
    [
      "a forbidden operation in a failure branch that does not run",
      { txn: { failure: [rangeOp("w")] } },
      "permission-denied",
    ],
    ["a deletion of a read-only key in a txn", { txn: { success: [deleteOp("r")] } }, "permission-denied"],
    [
      "a deletion with prevKv of a write-only key in a txn",
      { txn: { success: [deleteOp("w", { prevKv: true })] } },
      "permission-denied",
    ],
    [
      "a put in a txn with a lease whose keys are not writable",
      { txn: { success: [putOp("a1", { lease: 2n })] } },
      "permission-denied",
    ],
    [
      "a forbidden operation in a nested txn",
      { txn: { failure: [{ request: { case: "requestTxn", value: { success: [rangeOp("x")] } } }] } },
      "permission-denied",
    ],
  ])("permissions are checked for %s", (_, request, fault) => {
    const { currentRevision } = member.machine.mvcc;
    expect(faultFor("alice", request)).toBe(fault);
    if (fault === "permission-denied") expect(member.machine.mvcc.currentRevision).toBe(currentRevision);
    if (fault === "permission-denied") expect(faultFor("root", request)).toBe(undefined);
  });

  test("unauthenticated requests fail with user-empty", () => {
    expect(faultFor("", { put: { key: bytes("a1") } })).toBe("user-empty");
    expect(faultFor("", { range: key("a1") })).toBe("user-empty");
    expect(faultFor("", { txn: { compare: [key("a1")] } })).toBe("user-empty");
    expect(faultFor("", { leaseRevoke: { ID: 1n } })).toBe("user-empty");
  });

  test("a request from an earlier auth revision is rejected, even for root", () => {
    const staleRequest = asUser("root", { put: { key: bytes("a1") } });
    member.apply(asUser("root", { authRoleAdd: { name: "new" } }));
    expect(member.apply(staleRequest).fault).toBe("auth-old-revision");
  });

  test("requests that members issue themselves need no user", () => {
    expect(member.apply({ leaseGrant: { ID: 5n, TTL: 60n } }).fault).toBe(undefined);
    expect(member.apply({ compaction: { revision: 2n } }).fault).toBe(undefined);
    expect(member.apply({ alarm: { action: 1, memberID: 1n, alarm: 1 } }).fault).toBe(undefined);
    expect(member.apply({ clusterVersionSet: { ver: "3.6.0" } }).fault).toBe(undefined);
  });
});

describe("users and roles", () => {
  test.each<[what: string, request: Command]>([
    ["enabling auth", { authEnable: {} }],
    ["disabling auth", { authDisable: {} }],
    ["reading the auth status", { authStatus: {} }],
    ["adding a user", { authUserAdd: { name: "new" } }],
    ["deleting a user", { authUserDelete: { name: "alice" } }],
    ["changing a password, even one's own,", { authUserChangePassword: { name: "alice" } }],
    ["granting a role", { authUserGrantRole: { user: "alice", role: "root" } }],
    ["revoking a role", { authUserRevokeRole: { name: "alice", role: "reader" } }],
    ["reading another user", { authUserGet: { name: "root" } }],
    ["listing users", { authUserList: {} }],
    ["adding a role", { authRoleAdd: { name: "new" } }],
    ["deleting a role", { authRoleDelete: { role: "reader" } }],
    ["granting a permission", { authRoleGrantPermission: { name: "reader", perm: key("z") } }],
    ["revoking a permission", { authRoleRevokePermission: { role: "reader", ...key("r") } }],
    ["listing roles", { authRoleList: {} }],
  ])("%s requires root", (_, request) => {
    expect(faultFor("alice", request)).toBe("permission-denied");
    expect(faultFor("", request)).toBe("user-empty");
    expect(faultFor("nobody", request)).toBe("user-not-found");
    expect(faultFor("root", request)).toBe(undefined);
  });

  test("a user can read their own account and roles, but no other role", () => {
    const own = member.applyAndGetResponse(
      AuthUserGetResponseSchema,
      asUser("alice", { authUserGet: { name: "alice" } }),
    );
    expect(own.roles).toEqual(["reader"]);
    const role = member.applyAndGetResponse(
      AuthRoleGetResponseSchema,
      asUser("alice", { authRoleGet: { role: "reader" } }),
    );
    expect(role.perm.length).toBe(3);
    member.apply(asUser("root", { authRoleAdd: { name: "other" } }));
    expect(faultFor("alice", { authRoleGet: { role: "other" } })).toBe("permission-denied");
  });

  test("root can list users and roles and read the auth status", () => {
    expect(member.applyAndGetResponse(AuthUserListResponseSchema, asUser("root", { authUserList: {} })).users).toEqual([
      "alice",
      "root",
    ]);
    expect(member.applyAndGetResponse(AuthRoleListResponseSchema, asUser("root", { authRoleList: {} })).roles).toEqual([
      "reader",
    ]);
    const { enabled, authRevision, header } = member.applyAndGetResponse(
      AuthStatusResponseSchema,
      asUser("root", { authStatus: {} }),
    );
    expect([enabled, Number(authRevision)]).toEqual([true, member.machine.auth.revision]);
    expect(Number(header?.revision)).toBe(member.machine.mvcc.currentRevision);
  });
});

describe("logins", () => {
  test("a simple token is the prefix plus the entry's index, and applying the entry reports it", () => {
    const { applyEvents, response } = member.apply({
      authenticate: { name: "alice", simpleToken: "abcdefghijklmnop" },
    });
    const token = `abcdefghijklmnop.${member.machine.consistentIndex}`;
    expect(applyEvents).toEqual([{ kind: "logged-in", username: "alice", token }]);
    expect(member.resolve(response!)).toMatchObject({ token });
  });

  test("applying a login for a signed token produces no token and reports no state change", () => {
    const request = { authenticate: { name: "alice" } };
    expect(member.apply(request).applyEvents).toEqual([]);
    expect(member.applyAndGetResponse(AuthenticateResponseSchema, request).token).toBe("");
  });

  test("a login fails for a user without a password, for an unknown user, and while auth is disabled", () => {
    member.apply(asUser("root", { authUserAdd: { name: "certificate", options: { noPassword: true } } }));
    expect(member.apply({ authenticate: { name: "certificate", simpleToken: "x" } }).fault).toBe("auth-failed");
    expect(member.apply({ authenticate: { name: "x", simpleToken: "x" } }).fault).toBe("auth-failed");
    member.apply(asUser("root", { authDisable: {} }));
    expect(member.apply({ authenticate: { name: "alice", simpleToken: "x" } }).fault).toBe("auth-not-enabled");
  });

  test("changing a password or deleting a user invalidates that user's tokens, and disabling auth invalidates all", () => {
    expect(factsFor({ authUserChangePassword: { name: "alice" } })).toEqual([
      { kind: "tokens-invalidated", username: "alice" },
    ]);
    expect(factsFor({ authUserDelete: { name: "alice" } })).toEqual([
      { kind: "tokens-invalidated", username: "alice" },
    ]);
    expect(factsFor({ authDisable: {} })).toEqual([{ kind: "auth-disabled" }]);
    expect(factsFor({ authDisable: {} })).toEqual([]);
  });
});

test("users, roles and the enabled state of auth survive a restart", () => {
  const restarted = member.restarted();
  expect([restarted.machine.auth.isEnabled, restarted.machine.auth.revision]).toEqual([
    true,
    member.machine.auth.revision,
  ]);
  expect(restarted.machine.auth.user("alice").roles).toEqual(["reader"]);
  member = restarted;
  expect(faultFor("alice", { put: { key: bytes("r") } })).toBe("permission-denied");
});

test("an empty operation in a transaction needs no permission, and does not hide the operations after it", () => {
  expect(faultFor("alice", { txn: { success: [{}, putOp("a1")] } })).toBeUndefined();
  expect(faultFor("alice", { txn: { success: [{}, putOp("x")] } })).toBe("permission-denied");
});
