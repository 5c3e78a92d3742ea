import * as fc from "fast-check";
import { create } from "@bufbuild/protobuf";
import { beforeEach, expect, test } from "vitest";
import { ANONYMOUS_CALLER, type Caller } from "#/server/state/auth/caller.ts";
import { AuthStore } from "#/server/state/auth/auth-store.ts";
import { bucketKey, splitBucketKey } from "#/server/storage/backend/buckets.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { DomainError, type Fault } from "#/server/lib/base/domain-error.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import { Permission_Type as Type } from "#/server/lib/proto/gen/auth_pb.js";
import {
  AuthRoleGrantPermissionRequestSchema,
  AuthRoleRevokePermissionRequestSchema,
  AuthUserAddRequestSchema,
  AuthUserChangePasswordRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";

let buffer: WriteBuffer;
let store: AuthStore;
/** All rows written so far, by store key. */
let rows: Map<string, Uint8Array>;

beforeEach(() => {
  buffer = new WriteBuffer();
  store = new AuthStore(buffer);
  rows = new Map();
  store.finishLoading();
});

function flush(): void {
  for (const { key, value } of runToCompletion(buffer.seal({ index: 0, term: 0, confState: undefined }))) {
    if (value) rows.set(byteString(key), value);
    else rows.delete(byteString(key));
  }
  buffer.onFlushed();
}

function row(bucket: "auth" | "authRoles" | "authUsers", key: string): string | undefined {
  flush();
  const value = rows.get(byteString(bucketKey(bucket, bytes(key))));
  return value && Buffer.from(value).toString("hex");
}

function reloadStore(): AuthStore {
  flush();
  const reloaded = new AuthStore(new WriteBuffer());
  for (const [storeKey, value] of rows) {
    const { bucket, key } = splitBucketKey(bytesOf(storeKey));
    if (bucket === "auth" || bucket === "authRoles" || bucket === "authUsers") reloaded.load(bucket, key, value);
  }
  reloaded.finishLoading();
  return reloaded;
}

function addUser(name: string, hash = "hash", noPassword = false): void {
  const options = { noPassword };
  store.addUser(
    create(AuthUserAddRequestSchema, { name, hashedPassword: Buffer.from(hash).toString("base64"), options }),
  );
}

function grant(name: string, permType: Type, key: string, rangeEnd = ""): void {
  const perm = { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) };
  store.grantPermission(create(AuthRoleGrantPermissionRequestSchema, { name, perm }));
}

function revoke(role: string, key: string, rangeEnd = ""): void {
  store.revokePermission(
    create(AuthRoleRevokePermissionRequestSchema, { role, key: bytes(key), rangeEnd: bytes(rangeEnd) }),
  );
}

function enableWithRoot(): void {
  addUser("root");
  store.grantRole("root", "root");
  store.enable();
}

function faultOf(run: () => unknown): Fault | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof DomainError) return error.fault;
    throw error;
  }
}

const keys = (key: string, rangeEnd = "") => ({ key: bytes(key), rangeEnd: bytes(rangeEnd) });
const callerFor = (username: string): Caller => ({ username, revision: store.revision });

test("a new store has auth disabled and persists revision 1", () => {
  expect([store.isEnabled, store.revision]).toEqual([false, 1]);
  expect(row("auth", "authRevision")).toBe("0000000000000001");
  expect(row("auth", "authEnabled")).toBe(undefined);
});

test("enabling auth requires a root user with the root role, and only disabling it increments the revision", () => {
  expect(faultOf(() => store.enable())).toBe("root-user-not-exist");
  addUser("root");
  expect(faultOf(() => store.enable())).toBe("root-role-not-exist");
  store.grantRole("root", "root");
  expect(store.revision).toBe(3);
  expect([store.enable(), store.enable(), store.revision]).toEqual([true, false, 3]);
  expect(row("auth", "authEnabled")).toBe("01");
  expect([store.disable(), store.disable(), store.revision]).toEqual([true, false, 4]);
  expect(row("auth", "authEnabled")).toBe("00");
});

test.each<[name: string, fault: Fault, run: () => void]>([
  ["adding a user without a name", "user-empty", () => addUser("")],
  ["adding an existing user", "user-already-exist", () => addUser("root")],
  [
    "adding a user whose hash is not base64",
    "no-password-user",
    () => store.addUser(create(AuthUserAddRequestSchema, { name: "x", hashedPassword: "!" })),
  ],
  ["deleting an unknown user", "user-not-found", () => store.deleteUser("x")],
  ["deleting root while auth is enabled", "invalid-auth-management", () => store.deleteUser("root")],
  [
    "changing the password of an unknown user",
    "user-not-found",
    () => store.changePassword(create(AuthUserChangePasswordRequestSchema, { name: "x" })),
  ],
  ["granting a role to an unknown user", "user-not-found", () => store.grantRole("x", "root")],
  ["granting an unknown role", "role-not-found", () => store.grantRole("root", "x")],
  ["revoking the root role from root", "invalid-auth-management", () => store.revokeRole("root", "root")],
  ["revoking a role from an unknown user", "user-not-found", () => store.revokeRole("x", "r")],
  ["revoking a role that was not granted", "role-not-granted", () => store.revokeRole("u", "r2")],
  ["adding a role without a name", "role-empty", () => store.addRole("")],
  ["adding an existing role", "role-already-exist", () => store.addRole("r")],
  ["deleting an unknown role", "role-not-found", () => store.deleteRole("x")],
  ["deleting the root role while auth is enabled", "invalid-auth-management", () => store.deleteRole("root")],
  [
    "a grant without a permission",
    "permission-not-given",
    () => store.grantPermission(create(AuthRoleGrantPermissionRequestSchema, { name: "r" })),
  ],
  ["granting a permission with an empty key", "invalid-auth-management", () => grant("r", Type.READ, "")],
  ["granting a permission for an empty range", "invalid-auth-management", () => grant("r", Type.READ, "b", "a")],
  ["granting a permission to an unknown role", "role-not-found", () => grant("x", Type.READ, "a")],
  ["revoking a permission from an unknown role", "role-not-found", () => revoke("x", "a")],
  ["revoking a permission that was not granted", "permission-not-granted", () => revoke("r", "a", "c")],
  ["reading an unknown user", "user-not-found", () => store.user("x")],
  ["reading an unknown role", "role-not-found", () => store.permissionsOf("x")],
  ["reading a root role that does not exist", "role-not-found", () => store.permissionsOf("root")],
])("%s fails with %s and changes nothing", (_, fault, run) => {
  enableWithRoot();
  addUser("u");
  store.addRole("r");
  store.addRole("r2");
  store.grantRole("u", "r");
  grant("r", Type.READ, "a", "b");
  flush();
  const before = [...rows];
  expect(faultOf(run)).toBe(fault);
  flush();
  expect([...rows]).toEqual(before);
});

test("the root user and role can be deleted while auth is disabled", () => {
  addUser("root");
  store.addRole("root");
  store.grantRole("root", "root");
  store.revokeRole("root", "root");
  store.deleteRole("root");
  store.deleteUser("root");
  expect([store.userNames, store.roleNames]).toEqual([[], []]);
});

test("granting a role again does not increment the revision, and a user's roles are sorted", () => {
  addUser("u");
  for (const role of ["b", "a"]) store.addRole(role);
  for (const role of ["b", "a", "root"]) store.grantRole("u", role);
  const { revision } = store;
  store.grantRole("u", "a");
  expect(store.revision).toBe(revision);
  expect(store.user("u").roles).toEqual(["a", "b", "root"]);
});

test("deleting a role revokes it from its users", () => {
  for (const user of ["u", "v"]) addUser(user);
  for (const role of ["a", "b"]) store.addRole(role);
  store.grantRole("u", "a");
  store.grantRole("u", "b");
  const { revision } = store;
  store.deleteRole("a");
  expect(store.user("u").roles).toEqual(["b"]);
  expect(store.revision).toBe(revision + 1);
});

test("permissions are sorted by key, and granting the same range again replaces its type", () => {
  store.addRole("r");
  grant("r", Type.READ, "b");
  grant("r", Type.READ, "a", "c");
  grant("r", Type.WRITE, "b");
  const listPermissions = () =>
    store.permissionsOf("r").map(({ permType, key, rangeEnd }) => [permType, text(key), text(rangeEnd)]);
  expect(listPermissions()).toEqual([
    [Type.READ, "a", "c"],
    [Type.WRITE, "b", ""],
  ]);
  revoke("r", "a", "c");
  expect(listPermissions()).toEqual([[Type.WRITE, "b", ""]]);
});

test("the root role reports access to all keys, regardless of its stored permissions", () => {
  store.addRole("root");
  grant("root", Type.READ, "a");
  expect(store.permissionsOf("root")).toMatchObject([
    { permType: Type.READWRITE, key: bytes(""), rangeEnd: bytes("\0") },
  ]);
});

test("names are listed in byte order", () => {
  // The first two names sort differently in UTF-16 than in UTF-8.
  for (const name of ["\u{10000}", "\uffee", "b", "a"]) addUser(name);
  expect(store.userNames).toEqual(["a", "b", "\uffee", "\u{10000}"]);
});

test("only a user with a password can log in, and only while auth is enabled", () => {
  addUser("u", "its hash");
  addUser("certificate", "", true);
  expect(faultOf(() => store.passwordHashOf("u"))).toBe("auth-not-enabled");
  expect(faultOf(() => store.checkLogin("u"))).toBe("auth-not-enabled");
  enableWithRoot();
  expect(text(store.passwordHashOf("u"))).toBe("its hash");
  expect(faultOf(() => store.checkLogin("u"))).toBe(undefined);
  expect(faultOf(() => store.passwordHashOf("certificate"))).toBe("no-password-user");
  expect(faultOf(() => store.checkLogin("certificate"))).toBe("auth-failed");
  expect(faultOf(() => store.passwordHashOf("x"))).toBe("auth-failed");
  expect(faultOf(() => store.checkLogin("x"))).toBe("auth-failed");
});

test("changing a password keeps the roles, and clearing it leaves an empty hash", () => {
  addUser("u", "old");
  store.addRole("r");
  store.grantRole("u", "r");
  const change = (hash: string) =>
    store.changePassword(create(AuthUserChangePasswordRequestSchema, { name: "u", hashedPassword: hash }));
  change(Buffer.from("new").toString("base64"));
  expect([text(store.user("u").password), store.user("u").roles]).toEqual(["new", ["r"]]);
  change("");
  expect(store.user("u").password.length).toBe(0);
});

test("all permission checks pass while auth is disabled", () => {
  expect(faultOf(() => store.rights.checkWrite(ANONYMOUS_CALLER, keys("a")))).toBe(undefined);
  expect(faultOf(() => store.rights.checkRead(ANONYMOUS_CALLER, keys("a")))).toBe(undefined);
  expect(faultOf(() => store.rights.checkAdmin(ANONYMOUS_CALLER))).toBe(undefined);
  expect(store.rights.isAdmin(ANONYMOUS_CALLER)).toBe(true);
});

test("read and write permissions are separate, combine across a user's roles, and take effect immediately", () => {
  enableWithRoot();
  addUser("u");
  for (const role of ["r", "w"]) {
    store.addRole(role);
    store.grantRole("u", role);
  }
  grant("r", Type.READ, "a", "c");
  grant("w", Type.WRITE, "b", "d");
  grant("w", Type.READWRITE, "c");
  const { rights } = store;
  expect(faultOf(() => rights.checkRead(callerFor("u"), keys("a", "c\0")))).toBe(undefined);
  expect(faultOf(() => rights.checkRead(callerFor("u"), keys("a", "d")))).toBe("permission-denied");
  expect(faultOf(() => rights.checkWrite(callerFor("u"), keys("b", "d")))).toBe(undefined);
  expect(faultOf(() => rights.checkWrite(callerFor("u"), keys("a")))).toBe("permission-denied");
  revoke("r", "a", "c");
  expect(faultOf(() => rights.checkRead(callerFor("u"), keys("a")))).toBe("permission-denied");
  store.grantRole("u", "root");
  expect(faultOf(() => rights.checkRead(callerFor("u"), keys("\0", "\0")))).toBe(undefined);
});

test("anonymous callers, unknown users and stale auth revisions are rejected with their own errors", () => {
  enableWithRoot();
  const staleRoot = callerFor("root");
  addUser("u");
  const { rights } = store;
  expect(faultOf(() => rights.checkRead(ANONYMOUS_CALLER, keys("a")))).toBe("user-empty");
  expect(faultOf(() => rights.checkRead(callerFor("x"), keys("a")))).toBe("permission-denied");
  expect(faultOf(() => rights.checkRead(staleRoot, keys("a")))).toBe("auth-old-revision");
  expect(faultOf(() => rights.checkAdmin(ANONYMOUS_CALLER))).toBe("user-empty");
  expect(faultOf(() => rights.checkAdmin(callerFor("x")))).toBe("user-not-found");
  expect(faultOf(() => rights.checkAdmin(callerFor("u")))).toBe("permission-denied");
  // etcd does not check the auth revision here.
  expect(faultOf(() => rights.checkAdmin(staleRoot))).toBe(undefined);
  expect([rights.isAdmin(callerFor("root")), rights.isAdmin(callerFor("u")), rights.isAdmin(ANONYMOUS_CALLER)]).toEqual(
    [true, false, false],
  );
});

interface GoldenBucket {
  readonly entries: readonly { readonly keyHex: string; readonly valueHex: string }[];
}

test("loads etcd's rows and writes them back byte for byte", () => {
  const golden = JSON.parse(text(goldenFile("snapshots/auth.json"))) as {
    readonly buckets: Readonly<Record<string, GoldenBucket>>;
  };
  const loaded = new AuthStore(buffer);
  for (const bucket of ["auth", "authRoles", "authUsers"] as const) {
    for (const { keyHex, valueHex } of golden.buckets[bucket]!.entries) {
      loaded.load(bucket, Buffer.from(keyHex, "hex"), Buffer.from(valueHex, "hex"));
    }
  }
  loaded.finishLoading();
  expect([loaded.isEnabled, loaded.userNames, loaded.roleNames]).toEqual([
    true,
    ["nopw", "root", "u1"],
    ["r1", "root"],
  ]);
  expect(faultOf(() => loaded.rights.checkRead({ username: "u1", revision: loaded.revision }, keys("foo")))).toBe(
    undefined,
  );
  store = loaded;
  store.addRole("new");
  for (const name of loaded.userNames) store.grantRole(name, "new");
  store.deleteRole("new");
  grant("r1", Type.READ, "new");
  revoke("r1", "new");
  for (const bucket of ["authRoles", "authUsers"] as const) {
    for (const { keyHex, valueHex } of golden.buckets[bucket]!.entries) {
      const name = text(Buffer.from(keyHex, "hex"));
      // The root role is the only one that was not modified, so its row was not written.
      if (bucket === "authUsers" || name === "r1") expect(row(bucket, name)).toBe(valueHex);
    }
  }
});

test("the state survives a restart after any sequence of operations", async () => {
  const name = fc.constantFrom("root", "u", "v");
  const role = fc.constantFrom("root", "r", "s");
  const step = fc.oneof(
    name.map((user) => () => addUser(user, user, user === "v")),
    name.map((user) => () => store.deleteUser(user)),
    fc.tuple(name, role).map(
      ([user, granted]) =>
        () =>
          store.grantRole(user, granted),
    ),
    fc.tuple(name, role).map(
      ([user, revoked]) =>
        () =>
          store.revokeRole(user, revoked),
    ),
    role.map((added) => () => store.addRole(added)),
    role.map((deleted) => () => store.deleteRole(deleted)),
    fc.tuple(role, fc.constantFrom("a", "b"), fc.constantFrom("", "c", "\0")).map(
      ([granted, key, end]) =>
        () =>
          grant(granted, Type.READ, key, end),
    ),
    fc.constant(() => store.enable()),
    fc.constant(() => store.disable()),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      buffer = new WriteBuffer();
      rows = new Map();
      store = new AuthStore(buffer);
      store.finishLoading();
      for (const run of steps) faultOf(run);
      const reloaded = reloadStore();
      expect([reloaded.isEnabled, reloaded.revision]).toEqual([store.isEnabled, store.revision]);
      expect(reloaded.userNames.map((user) => reloaded.user(user))).toEqual(
        store.userNames.map((user) => store.user(user)),
      );
      expect(reloaded.roleNames.map((r) => reloaded.permissionsOf(r))).toEqual(
        store.roleNames.map((r) => store.permissionsOf(r)),
      );
      if (store.isEnabled) expect(store.user("root").roles).toContain("root");
    }),
  );
});
