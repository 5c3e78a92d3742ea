import { describe, expect, test } from "vitest";
import { accountChanges } from "#/operator/plan/user/account-changes.ts";
import { chooseUserOwner } from "#/operator/plan/user/choose-user-owner.ts";
import { userDeletionStep } from "#/operator/plan/user/user-deletion.ts";
import { userStatus } from "#/operator/plan/user/user-status.ts";
import { userStep, type UserObservation } from "#/operator/plan/user/user-step.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "#/operator/types/user/etcd-user.ts";
import type { AccountChange, KeyPermission, UserAccount } from "#/operator/types/user/user-account.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { NOW_MS } from "../observed.ts";

const ROLE = "kvorum.io/etcduser/shop";
const SHOP_PERMISSION: KeyPermission = { access: "ReadWrite", key: "2f61", rangeEnd: "2f62" };
const MOTD_PERMISSION: KeyPermission = { access: "Read", key: "6d", rangeEnd: "" };
const DESIRED = { permissions: [SHOP_PERMISSION, MOTD_PERMISSION], roles: [ROLE] };
const NO_ACCOUNT: UserAccount = { permissions: undefined, roles: undefined };
const COMPLETE_ACCOUNT: UserAccount = DESIRED;

function tlsCluster(overrides: Partial<EtcdCluster["metadata"]> = {}, spec = {}, mode = "Required"): EtcdCluster {
  const cluster = etcdCluster({ tls: { mode: "Required" }, ...spec });
  return {
    ...cluster,
    metadata: { ...cluster.metadata, ...overrides },
    status: { tls: { mode }, auth: { enabled: true } } as never,
  };
}

/** Returns an EtcdUser whose etcd user is recorded as managed by the operator, optionally in the ready state. */
function managedUser(isReady = false): EtcdUser {
  const user = { ...etcdUser(), status: { user: "shop", clusterUID: "uid-of-x" } };
  return isReady ? { ...user, status: userStatus(user, { reason: "UserReady", message: "" }, NOW_MS) } : user;
}

function observe(overrides: Partial<UserObservation> = {}): UserObservation {
  const base = {
    user: managedUser(),
    cluster: tlsCluster(),
    isReserved: false,
    conflictingUser: undefined,
    desired: DESIRED,
    secret: "Current",
  };
  return { ...base, account: COMPLETE_ACCOUNT, ...overrides };
}

function describeStep(observation: UserObservation): string {
  const step = userStep(observation);
  if (step.kind === "Wait") return `Wait ${step.reason}`;
  return step.kind === "Change" ? `${step.isRepair ? "Repair" : "Change"} ${changeKinds(step.changes)}` : step.kind;
}

const changeKinds = (changes: readonly AccountChange[]): string => changes.map(({ kind }) => kind).join(" ");

describe("an EtcdUser", () => {
  test.each<readonly [situation: string, observation: UserObservation, step: string]>([
    [
      "records its user name and cluster before anything is created",
      observe({ user: etcdUser(), account: NO_ACCOUNT }),
      "RecordTarget",
    ],
    ["creates its role and user", observe({ account: NO_ACCOUNT }), "Change AddRole Grant Grant AddUser GrantRole"],
    [
      "resumes after a crash between two calls",
      observe({ account: { permissions: [SHOP_PERMISSION], roles: [ROLE] } }),
      "Change Grant",
    ],
    [
      "re-creates its role before granting permissions, because a restored snapshot may have given the role to another user",
      observe({ account: { permissions: [SHOP_PERMISSION], roles: [] } }),
      "Change DeleteRole AddRole Grant Grant GrantRole",
    ],
    [
      "gets its Secret even while another role is still missing",
      observe({ secret: "Outdated", desired: { ...DESIRED, roles: [ROLE, "readers"] } }),
      "WriteSecret",
    ],
    [
      "keeps trying to grant a missing role after it has its Secret",
      observe({ desired: { ...DESIRED, roles: [ROLE, "readers"] } }),
      "Change GrantRole",
    ],
    ["gets its Secret once the account is complete", observe({ secret: "Outdated" }), "WriteSecret"],
    ["needs no step once the account and the Secret exist", observe(), "None"],
    [
      "is repaired after it was ready",
      observe({ user: managedUser(true), account: { ...COMPLETE_ACCOUNT, permissions: [MOTD_PERMISSION] } }),
      "Repair Grant",
    ],
    [
      "is requeued if it is ready and no member responds",
      observe({ user: managedUser(true), account: { problem: "away" } }),
      "Requeue",
    ],
    [
      "waits if it is not ready and no member responds",
      observe({ account: { problem: "away" } }),
      "Wait ClusterUnavailable",
    ],
    [
      "does not take over a user that it did not create",
      observe({ user: etcdUser(), account: { ...NO_ACCOUNT, roles: ["a"] } }),
      "Wait UserExists",
    ],
    [
      "does not take over an existing user that has no roles",
      observe({ user: etcdUser(), account: { ...NO_ACCOUNT, roles: [] } }),
      "Wait UserExists",
    ],
    [
      "recognizes its own user in a restored cluster",
      observe({ user: etcdUser(), account: COMPLETE_ACCOUNT }),
      "RecordTarget",
    ],
    [
      "takes over a user that an EtcdUser with another name created",
      observe({ user: etcdUser(), account: { ...NO_ACCOUNT, roles: ["kvorum.io/etcduser/former"] } }),
      "RecordTarget",
    ],
    [
      "identifies the cluster of its user by UID, not by name",
      observe({ cluster: tlsCluster({ uid: "another" }), account: { ...NO_ACCOUNT, roles: [] } }),
      "Wait UserExists",
    ],
    [
      "cannot use the operator's reserved name",
      observe({ isReserved: true, account: NO_ACCOUNT }),
      "Wait NameReserved",
    ],
    ["waits if another EtcdUser has the user name", observe({ conflictingUser: "other" }), "Wait NameTaken"],
    ["waits for its cluster", observe({ cluster: undefined }), "Wait ClusterNotFound"],
    [
      "is not set up in a cluster that is being deleted",
      observe({ cluster: tlsCluster({ deletionTimestamp: "now" }) }),
      "Wait ClusterDeleted",
    ],
    ["waits during a pause", observe({ cluster: tlsCluster({}, { paused: true }) }), "Wait ClusterPaused"],
    [
      "stays ready during a pause",
      observe({ user: managedUser(true), cluster: tlsCluster({}, { paused: true }) }),
      "Requeue",
    ],
    [
      "waits if the cluster has no CA to sign its certificate",
      observe({ cluster: tlsCluster({}, { tls: { secrets: { members: { name: "m" }, operator: { name: "o" } } } }) }),
      "Wait NoAuthority",
    ],
    ["waits for TLS", observe({ cluster: tlsCluster({}, {}, "Disabled") }), "Wait TlsRequired"],
  ])("an EtcdUser %s", (_situation, observation, step) => {
    expect(describeStep(observation)).toBe(step);
  });
});

describe("the changes to an account", () => {
  const readOnlyShop: KeyPermission = { ...SHOP_PERMISSION, access: "Read" };

  test.each<readonly [situation: string, desired: typeof DESIRED, account: UserAccount, changes: string]>([
    ["nothing", DESIRED, { permissions: [MOTD_PERMISSION, SHOP_PERMISSION], roles: [ROLE] }, ""],
    [
      "changing the access to the same keys needs only one grant",
      { ...DESIRED, permissions: [readOnlyShop] },
      { ...COMPLETE_ACCOUNT, permissions: [SHOP_PERMISSION] },
      "Grant",
    ],
    [
      "two permissions for the same keys are reduced to one",
      { ...DESIRED, permissions: [readOnlyShop] },
      { ...COMPLETE_ACCOUNT, permissions: [readOnlyShop, SHOP_PERMISSION] },
      "Revoke Grant",
    ],
    [
      "grants come before revocations",
      { ...DESIRED, permissions: [MOTD_PERMISSION] },
      { ...COMPLETE_ACCOUNT, permissions: [SHOP_PERMISSION] },
      "Grant Revoke",
    ],
    [
      "the role of another EtcdUser is removed",
      DESIRED,
      { ...NO_ACCOUNT, roles: ["kvorum.io/etcduser/former"] },
      "AddRole Grant Grant RevokeRole GrantRole",
    ],
    [
      "the user gets the roles of the spec, and no others",
      { ...DESIRED, roles: [ROLE, "a"] },
      { ...COMPLETE_ACCOUNT, roles: ["b", ROLE] },
      "RevokeRole GrantRole",
    ],
  ])("%s", (_situation, desired, account, changes) => {
    expect(changeKinds(accountChanges(desired, account))).toBe(changes);
  });
});

describe("the deletion of an EtcdUser", () => {
  test.each<readonly [situation: string, args: Parameters<typeof userDeletionStep>, step: string]>([
    ["observes the account first", [managedUser(), tlsCluster()], "Observe"],
    ["deletes the user and the role", [managedUser(), tlsCluster(), COMPLETE_ACCOUNT], "DeleteUser DeleteRole"],
    [
      "deletes the role if the user is already gone",
      [managedUser(), tlsCluster(), { ...COMPLETE_ACCOUNT, roles: undefined }],
      "DeleteRole",
    ],
    ["releases the finalizer once both are gone", [managedUser(), tlsCluster(), NO_ACCOUNT], "Release"],
    ["waits if no member responds", [managedUser(), tlsCluster(), { problem: "away" }], "Wait"],
    ["waits during a pause", [managedUser(), tlsCluster({}, { paused: true })], "Wait"],
    ["does not wait for a cluster that is gone", [managedUser(), undefined], "Release"],
    [
      "does not wait for a cluster that is being deleted",
      [managedUser(), tlsCluster({ deletionTimestamp: "now" })],
      "Release",
    ],
    ["does not touch another cluster with the same name", [managedUser(), tlsCluster({ uid: "another" })], "Release"],
    ["deletes nothing if the user was never created", [etcdUser(), tlsCluster()], "Release"],
  ])("the deletion %s", (_situation, args, step) => {
    const actual = userDeletionStep(...args);
    expect(actual.kind === "Change" ? changeKinds(actual.changes) : actual.kind).toBe(step);
  });
});

/** Returns one of several EtcdUsers that all specify the user name `u`. */
function competingUser(name: string, creationTimestamp: string, status?: EtcdUser["status"]): EtcdUser {
  const user = etcdUser({ name: "u" }, name);
  return { ...user, metadata: { ...user.metadata, creationTimestamp }, ...(status && { status }) };
}

test("if several EtcdUsers name the same user, the one that created it wins, or else the oldest", () => {
  const [newer, older] = [competingUser("a", "2026-02-01T00:00:00Z"), competingUser("b", "2026-01-01T00:00:00Z")];
  expect(chooseUserOwner([newer, older])).toBe(older);
  const owner = competingUser("c", "2026-03-01T00:00:00Z", { user: "u" });
  expect(chooseUserOwner([newer, older, owner])).toBe(owner);
});

test("with spec.drift set to Report, manual changes to the account stay until the spec changes, and certificates are still renewed", () => {
  const ready: EtcdUser = { ...managedUser(true), spec: { ...managedUser().spec, drift: "Report" } };
  const account = { ...COMPLETE_ACCOUNT, permissions: [SHOP_PERMISSION] };
  const user = { ...ready, status: userStatus(ready, { reason: "Drifted", message: "" }, NOW_MS) };
  for (const candidate of [ready, user])
    expect(describeStep(observe({ user: candidate, account }))).toBe("Wait Drifted");
  expect(userStep(observe({ user, account, secret: "Outdated" })).kind).toBe("WriteSecret");
  expect(userStep(observe({ user, account: { problem: "no leader" } })).kind).toBe("Requeue");
  expect(userStep(observe({ user })).kind).toBe("None");
  const edited = { ...user, metadata: { ...user.metadata, generation: 7 } };
  expect(userStep(observe({ user: edited, account })).kind).toBe("Change");
});

test.each(["DiffersFromPrimary", "Stale"])(
  "the result %s outlasts an outage, but not a change of the spec",
  (reason) => {
    const user = { ...managedUser(), status: userStatus(managedUser(), { reason, message: "" }, NOW_MS) };
    const edited = { ...user, metadata: { ...user.metadata, generation: 7 } };
    const account = { problem: "no leader" };
    expect(describeStep(observe({ user, account }))).toBe("Requeue");
    expect(describeStep(observe({ user: edited, account }))).toBe("Wait ClusterUnavailable");
  },
);

test.each([
  ["start", { key: "2f" }],
  ["end", { rangeEnd: "2f7a" }],
])("a permission whose range has another %s is replaced", (_, range) => {
  const wider = { ...SHOP_PERMISSION, ...range };
  expect(accountChanges(DESIRED, { permissions: [wider, MOTD_PERMISSION], roles: [ROLE] })).toEqual([
    { kind: "Grant", permission: SHOP_PERMISSION },
    { kind: "Revoke", permission: wider },
  ]);
});

test.each([
  ["was ready in this cluster", managedUser(true), tlsCluster(), "WriteSecret"],
  ["was never ready", managedUser(), tlsCluster(), "Wait ClusterUnavailable"],
  ["was ready in an earlier cluster of that name", managedUser(true), tlsCluster({ uid: "other" }), "Requeue"],
])("while etcd is out of reach, only a checked user gets a certificate: the user %s", (_, user, cluster, step) => {
  expect(describeStep(observe({ user, cluster, secret: "Outdated", account: { problem: "timeout" } }))).toBe(step);
});

test.each([
  ["a role too many", { ...COMPLETE_ACCOUNT, roles: [ROLE, "root"] }, "Change RevokeRole"],
  ["a permission too few", { permissions: [SHOP_PERMISSION], roles: [ROLE] }, "Change Grant"],
])("a user with %s gets no certificate before its account is corrected", (_, account, step) => {
  expect(describeStep(observe({ account, secret: "Outdated" }))).toBe(step);
});

test.each([
  ["has just been read", COMPLETE_ACCOUNT, "SetPassword"],
  ["has recently matched the spec", "AsWanted", "None"],
])("a password is set only when the account is checked: the account %s", (_, account, step) => {
  const user = managedUser(true);
  expect(describeStep(observe({ user: { ...user, spec: { ...user.spec, login: "Password" } }, account }))).toBe(step);
});

test.each([
  ["on", undefined, true, "Unissued", { kind: "WriteSecret", confirmsAuth: true }],
  ["declined", false, false, "Unissued", { kind: "WriteSecret", confirmsAuth: false }],
  ["off", undefined, false, "Unissued", { reason: "AuthDisabled" }],
  ["requested", true, false, "Unissued", { reason: "AuthPending" }],
  ["unknown", undefined, undefined, "Unissued", { reason: "AuthPending" }],
  ["off", undefined, false, "Outdated", { kind: "WriteSecret", confirmsAuth: false }],
  ["off", undefined, false, "Current", { reason: "AuthDisabled" }],
  ["unknown", undefined, undefined, "Current", { kind: "Requeue" }],
])("authentication is %s (spec %s, status %s), and the Secret is %s", (_, desired, enabled, secret, step) => {
  const base = tlsCluster({}, desired === undefined ? {} : { auth: { enabled: desired } });
  const cluster = { ...base, status: { ...base.status, auth: enabled === undefined ? undefined : { enabled } } };
  expect(userStep(observe({ user: managedUser(true), cluster, secret }))).toMatchObject(step);
});

test.each([
  ["a role", { ...COMPLETE_ACCOUNT, roles: [ROLE, "root"] }, "Wait Stale"],
  ["a kind of access", { roles: [ROLE], permissions: [{ ...MOTD_PERMISSION, access: "ReadWrite" }] }, "Wait Stale"],
  ["nothing", { roles: [ROLE], permissions: [SHOP_PERMISSION] }, "WriteSecret"],
])("a user that the operator only compares gets no first Secret if it exceeds its spec: by %s", (_, account, step) => {
  const user = managedUser();
  user.status.fromStandby = { clusterUID: "uid-of-x", generation: 1 };
  expect(describeStep(observe({ user, account, secret: "Unissued" }))).toBe(step);
});
