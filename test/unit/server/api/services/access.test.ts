import { beforeEach, describe, expect, test } from "vitest";
import { Access, type TokenScheme } from "#/server/api/services/access.ts";
import { login } from "#/server/api/services/admin/login.ts";
import { LongCall } from "#/server/api/services/long-call.ts";
import { WatchPermissions } from "#/server/api/services/watch/watch-permissions.ts";
import { ANONYMOUS_CALLER, type Caller } from "#/server/state/auth/caller.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { Logins } from "#/server/member/tasks/logins.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import type { TokenClaims } from "#/server/lib/ports/token-signer.ts";
import { AuthUserChangePasswordRequestSchema, WatchCreateRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { create } from "@bufbuild/protobuf";
import type { CallContext } from "#/server/lib/rpc/service.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { bytes, TestMachine } from "#/test/support/storage/test-machine.ts";

let member: TestMachine;
let node: Node;
let logins: Logins;
let proposed: Command[];
let hasEtcdPeer: boolean;

/** Enables auth, with a user alice who may read `a`. */
beforeEach(() => {
  member = new TestMachine();
  proposed = [];
  hasEtcdPeer = false;
  logins = new Logins({
    clock: new ManualClock(),
    applied: new AppliedIndex(100),
    catchUp: () => new Promise(() => undefined),
    passwordHashOf: (name) => member.machine.auth.findUser(name)?.password,
    hasEtcdPeer: () => hasEtcdPeer,
    ttlMs: 300_000,
    timeoutMs: 7000,
  });
  for (const request of [
    { authUserAdd: { name: "root" } },
    { authUserGrantRole: { user: "root", role: "root" } },
    { authUserAdd: { name: "alice", hashedPassword: Buffer.from("hash of alice").toString("base64") } },
    { authUserAdd: { name: "certificate", options: { noPassword: true } } },
    { authRoleAdd: { name: "reader" } },
    { authRoleGrantPermission: { name: "reader", perm: { key: bytes("a") } } },
    { authUserGrantRole: { user: "alice", role: "reader" } },
    { authEnable: {} },
  ]) {
    member.apply(request);
  }
  node = {
    machine: member.machine,
    logins,
    logger: silentLogger,
    clusterId: 1n,
    selfId: 2n,
    raftStatus: { term: 3 },
    linearizable: async () => undefined,
    checkQuota: () => undefined,
    resolve: (deferred: Parameters<TestMachine["resolve"]>[0]) => member.resolve(deferred),
    propose: async (command: Command) => {
      proposed.push(command);
      const outcome = member.apply(command);
      for (const fact of outcome.applyEvents) if (fact.kind === "logged-in") logins.add(fact.username, fact.token);
      return outcome;
    },
  } as unknown as Node;
});

interface Call extends CallContext {
  isCancelled: boolean;
}

function callWith(metadata: Readonly<Record<string, string>>, commonName?: string): Call {
  return {
    metadata: (key) => metadata[key],
    peerCommonName: () => commonName,
    isCancelled: false,
    onCancelled: () => undefined,
  };
}

function accessWith(tokens: TokenScheme = { kind: "simple" }, trustsCertificates = false): Access {
  return new Access({ node, tokens, trustsCertificates });
}

const signer = (claims: TokenClaims, canSign = true): TokenScheme => ({
  kind: "signed",
  signer: {
    canSign,
    sign: async ({ username, revision }) => `signed ${username} ${revision}`,
    verify: (token) => (token === "signed" ? claims : undefined),
  },
});

const currentCaller = (username: string): Caller => ({ username, revision: member.machine.auth.revision });

/** Throws unless the caller may read `a`. */
function checkRead(caller: Caller): void {
  member.machine.auth.rights.checkRead(caller, { key: bytes("a"), rangeEnd: bytes("") });
}

/** Logs in with a fake hasher that accepts only the password `right`. `onMatch` runs during each password check. */
function loginAs(name: string, password: string, tokens?: TokenScheme, onMatch: () => void = () => undefined) {
  const hasher = {
    hash: async () => "",
    matches: async (candidate: string, hash: string) => {
      onMatch();
      return candidate === "right" && hash === "hash of alice";
    },
  };
  const options = { node, access: accessWith(tokens), hasher, newTokenPrefix: () => "prefix" };
  return login(options, { $typeName: "etcdserverpb.AuthenticateRequest", name, password }, callWith({}));
}

describe("the caller", () => {
  test.each([
    [{ kind: "none" }, "--auth-token is empty"],
    [{ kind: "simple" }, "--auth-token-ttl"],
    [signer({ username: "alice", revision: 1 }), "signed token has expired"],
  ])("the log explains a rejected token, and does not quote it (scheme %#)", async (tokens, cause) => {
    const lines: unknown[] = [];
    Object.assign(node, { logger: { ...silentLogger, warn: (...line) => void lines.push(line) } });
    await expect(accessWith(tokens).caller(callWith({ token: "abc.1" }))).rejects.toMatchObject({
      fault: "invalid-auth-token",
    });
    expect(lines).toEqual([["invalid auth token", { cause: expect.stringContaining(cause) }]]);
  });

  test("the caller is identified by the first token when several arrive comma-separated", async () => {
    logins.add("alice", "abc.1");
    const access = accessWith();
    expect(await access.caller(callWith({ token: "abc.1, abc.1" }))).toEqual(currentCaller("alice"));
  });

  test("the caller is identified by a simple token in either header, at the current auth revision", async () => {
    logins.add("alice", "abc.1");
    const access = accessWith();
    expect(await access.caller(callWith({ token: "abc.1" }))).toEqual(currentCaller("alice"));
    expect(await access.caller(callWith({ authorization: "abc.1" }))).toEqual(currentCaller("alice"));
    expect(await access.caller(callWith({ authorization: "Bearer abc.1" }))).toEqual(currentCaller("alice"));
    await expect(access.caller(callWith({ token: "", authorization: "abc.1" }))).rejects.toMatchObject({
      fault: "invalid-auth-token",
    });
  });

  test("the caller is identified by a signed token, at the auth revision in its claims", async () => {
    const access = accessWith(signer({ username: "alice", revision: 4 }));
    expect(await access.caller(callWith({ token: "signed" }))).toEqual({ username: "alice", revision: 4 });
    await expect(access.caller(callWith({ token: "abc.1" }))).rejects.toMatchObject({ fault: "invalid-auth-token" });
  });

  test("the caller is identified by a trusted certificate, unless the call comes through the gateway or has a token", async () => {
    const certificateCall = callWith({}, "certificate");
    expect(await accessWith(undefined, true).caller(certificateCall)).toEqual(currentCaller("certificate"));
    expect(await accessWith(undefined, false).caller(certificateCall)).toBe(ANONYMOUS_CALLER);
    expect(await accessWith(undefined, true).caller(callWith({ "grpcgateway-accept": "x" }, "certificate"))).toBe(
      ANONYMOUS_CALLER,
    );
    logins.add("alice", "abc.1");
    expect(await accessWith(undefined, true).caller(callWith({ token: "abc.1" }, "certificate"))).toEqual(
      currentCaller("alice"),
    );
  });

  test("a token is rejected when tokens are disabled", async () => {
    const withoutTokens = accessWith({ kind: "none" });
    await expect(withoutTokens.caller(callWith({ token: "abc.1" }))).rejects.toMatchObject({
      fault: "invalid-auth-token",
    });
  });

  test("the caller is anonymous while auth is disabled", async () => {
    member.machine.auth.disable();
    const access = accessWith();
    expect(await access.caller(callWith({ token: "nonsense" }))).toBe(ANONYMOUS_CALLER);
    await expect(access.requireCaller(callWith({}))).resolves.toBe(ANONYMOUS_CALLER);
    await expect(access.requireAdmin(callWith({ token: "nonsense" }))).resolves.toBe(undefined);
  });
});

describe("authorization", () => {
  test("requireCaller needs an authenticated user, and requireAdmin needs root", async () => {
    const access = accessWith();
    logins.add("alice", "a.1");
    logins.add("root", "r.1");
    await expect(access.requireCaller(callWith({}))).rejects.toMatchObject({ fault: "user-empty" });
    await expect(access.requireCaller(callWith({ token: "a.1" }))).resolves.toEqual(currentCaller("alice"));
    await expect(access.requireAdmin(callWith({}))).rejects.toMatchObject({ fault: "user-empty" });
    await expect(access.requireAdmin(callWith({ token: "a.1" }))).rejects.toMatchObject({ fault: "permission-denied" });
    await expect(access.requireAdmin(callWith({ token: "r.1" }))).resolves.toBe(undefined);
  });

  test("a read needs permission, and fails if users or roles change while it runs", async () => {
    const access = accessWith();
    logins.add("alice", "a.1");
    const call = callWith({ token: "a.1" });
    expect(await access.authorizedRead(call, checkRead, () => "read")).toBe("read");
    const changing = access.authorizedRead(call, checkRead, () => {
      member.machine.auth.addRole("new");
      return "read";
    });
    await expect(changing).rejects.toMatchObject({ fault: "auth-old-revision" });
    await expect(access.authorizedRead(callWith({}), checkRead, () => "read")).rejects.toMatchObject({
      fault: "user-empty",
    });
  });

  test.each([
    ["a.1", "a", undefined],
    ["a.1", "b", "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
    ["a.1", "", "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
    ["x.1", "a", "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"],
    [undefined, "a", "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"],
  ])("a watch with token %s on key %j has the denial reason %j", async (token, key, reason) => {
    logins.add("alice", "a.1");
    const request = create(WatchCreateRequestSchema, { key: bytes(key) });
    const call = callWith(token === undefined ? {} : { token });
    expect(await new WatchPermissions(node, accessWith(), call).denialReason(request)).toBe(reason);
  });

  test("a watch with a signed token from an earlier auth revision is denied", async () => {
    const access = accessWith(signer({ username: "alice", revision: 1 }));
    const request = create(WatchCreateRequestSchema, { key: bytes("a") });
    const reason = "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old";
    expect(await new WatchPermissions(node, access, callWith({ token: "signed" })).denialReason(request)).toBe(reason);
  });
});

const changePassword = (name: string) =>
  member.machine.auth.changePassword(create(AuthUserChangePasswordRequestSchema, { name, hashedPassword: "bmV3" }));

describe("a long call", () => {
  const keys = { key: bytes("a"), rangeEnd: bytes("") };

  test("a member that lags does not end a call for the password change that preceded its signed token", async () => {
    const access = accessWith(signer({ username: "alice", revision: member.machine.auth.revision + 1 }));
    const call = new LongCall(callWith({ token: "signed" }));
    await access.caller(call);
    changePassword("alice");
    member.machine.auth.addRole("new");
    access.checkStillReadable(call, keys);
    changePassword("alice");
    expect(() => access.checkStillReadable(call, keys)).toThrow("invalid-auth-token");
  });

  test("a change of password does not end a watch that has a certificate", async () => {
    const permissions = new WatchPermissions(node, accessWith(undefined, true), callWith({}, "alice"));
    await permissions.denialReason(create(WatchCreateRequestSchema, keys));
    changePassword("alice");
    expect(permissions.findRevocation(keys)).toBe(undefined);
  });
});

describe("a login", () => {
  test("a login returns a simple token that authenticates later calls", async () => {
    const { token, header } = await loginAs("alice", "right");
    expect(token).toBe(`prefix.${member.machine.consistentIndex}`);
    expect(header?.memberId).toBe(2n);
    expect(await accessWith().caller(callWith({ token }))).toEqual(currentCaller("alice"));
  });

  test("a login returns a signed token for the auth revision at which the password was verified", async () => {
    const { token } = await loginAs("alice", "right", signer({ username: "", revision: 0 }));
    expect(token).toBe(`signed alice ${member.machine.auth.revision}`);
  });

  test.each([
    ["alice", "wrong", "auth-failed"],
    ["nobody", "right", "auth-failed"],
    ["certificate", "right", "no-password-user"],
  ])("a login as %s with the %s password fails with %s", async (name, password, fault) => {
    await expect(loginAs(name, password)).rejects.toMatchObject({ fault });
  });

  test("a login fails if tokens are disabled, the key cannot sign, or auth is disabled", async () => {
    await expect(loginAs("alice", "right", { kind: "none" })).rejects.toMatchObject({ fault: "auth-failed" });
    const verifyOnly = signer({ username: "", revision: 0 }, false);
    await expect(loginAs("alice", "right", verifyOnly)).rejects.toThrow("token signing attempted with verify-only key");
    member.machine.auth.disable();
    await expect(loginAs("alice", "right")).rejects.toMatchObject({ fault: "auth-not-enabled" });
  });

  test("a login rechecks the password if users or roles change during the check, with at most 10 checks in total", async () => {
    let checks = 0;
    const changeOnce = (): void => {
      if (checks++ === 0) member.machine.auth.addRole("new");
    };
    await loginAs("alice", "right", undefined, changeOnce);
    expect(checks).toBe(2);
    const changeAlways = (): void => member.machine.auth.addRole(`role ${String(checks++)}`);
    await expect(loginAs("alice", "right", undefined, changeAlways)).rejects.toMatchObject({
      fault: "auth-old-revision",
    });
    expect(checks).toBe(12);
  });

  test("beside an etcd, a login takes two adjacent entries, and starts again if another comes between them", async () => {
    const propose = node.propose.bind(node);
    hasEtcdPeer = true;
    Object.assign(node, {
      propose: (command: Command) => {
        if (proposed.length === 1) member.apply({ authStatus: {} });
        return propose(command);
      },
    });
    const { token } = await loginAs("alice", "right");
    expect([token, proposed.length]).toEqual([`prefix.${member.machine.consistentIndex - 1}`, 4]);
  });

  test("a login does not write the password to the Raft log", async () => {
    await loginAs("alice", "right");
    expect(proposed).toEqual([{ authenticate: { name: "alice", simpleToken: "prefix" } }]);
  });
});
