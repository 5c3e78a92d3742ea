import { describe, expect, test } from "vitest";
import { accountChanges } from "../../../../../operator/plan/user/account-changes.ts";
import { firstUser } from "../../../../../operator/plan/user/first-user.ts";
import { userDeletionStep } from "../../../../../operator/plan/user/user-deletion.ts";
import { userStatus } from "../../../../../operator/plan/user/user-status.ts";
import { userStep, type UserObservation } from "../../../../../operator/plan/user/user-step.ts";
import type { EtcdCluster } from "../../../../../operator/types/cluster/etcd-cluster.ts";
import type { EtcdUser } from "../../../../../operator/types/user/etcd-user.ts";
import type { AccountChange, KeyPermission, UserAccount } from "../../../../../operator/types/user/user-account.ts";
import { etcdCluster, etcdUser } from "../../../../support/operator-objects.ts";
import { NOW_MS } from "../observed.ts";

const ROLE = "kvorum.io/etcduser/shop";
const SHOP: KeyPermission = { access: "ReadWrite", key: "2f61", rangeEnd: "2f62" };
const MOTD: KeyPermission = { access: "Read", key: "6d", rangeEnd: "" };
const WANTED = { permissions: [SHOP, MOTD], roles: [ROLE] };
const NOTHING: UserAccount = { permissions: undefined, roles: undefined };
const WHOLE: UserAccount = WANTED;

function secured(different: Partial<EtcdCluster["metadata"]> = {}, spec = {}, mode = "Required"): EtcdCluster {
  const cluster = etcdCluster({ tls: { mode: "Required" }, ...spec });
  return { ...cluster, metadata: { ...cluster.metadata, ...different }, status: { tls: { mode } } as never };
}

/** A user that is known to be the operator's, and perhaps was ready. */
function made(isReady = false): EtcdUser {
  const user = { ...etcdUser(), status: { user: "shop", clusterUID: "uid-of-x" } };
  return isReady ? { ...user, status: userStatus(user, { reason: "UserReady", message: "" }, NOW_MS) } : user;
}

function seen(different: Partial<UserObservation> = {}): UserObservation {
  const base = {
    user: made(),
    cluster: secured(),
    isReserved: false,
    conflictingUser: undefined,
    desired: WANTED,
    hasSecret: true,
  };
  return { ...base, account: WHOLE, ...different };
}

function tell(observation: UserObservation): string {
  const step = userStep(observation);
  if (step.kind === "Wait") return `Wait ${step.reason}`;
  return step.kind === "Change" ? `${step.isRepair ? "Repair" : "Change"} ${words(step.changes)}` : step.kind;
}

const words = (changes: readonly AccountChange[]): string => changes.map(({ kind }) => kind).join(" ");

describe("an EtcdUser", () => {
  test.each<readonly [situation: string, observation: UserObservation, step: string]>([
    ["is latched before anything is made", seen({ user: etcdUser(), account: NOTHING }), "RecordTarget"],
    ["gets role and user", seen({ account: NOTHING }), "Change AddRole Grant Grant AddUser GiveRole"],
    [
      "goes on after a crash between two calls",
      seen({ account: { permissions: [SHOP], roles: [ROLE] } }),
      "Change Grant",
    ],
    [
      "gets a role of its own before it gets its permissions: a restored snapshot may have given this one to somebody else",
      seen({ account: { permissions: [SHOP], roles: [] } }),
      "Change DeleteRole AddRole Grant Grant GiveRole",
    ],
    [
      "gets its Secret, too, while another role is not there yet",
      seen({ hasSecret: false, desired: { ...WANTED, roles: [ROLE, "readers"] } }),
      "WriteSecret",
    ],
    ["goes on asking for it then", seen({ desired: { ...WANTED, roles: [ROLE, "readers"] } }), "Change GiveRole"],
    ["gets its Secret when it is there", seen({ hasSecret: false }), "WriteSecret"],
    ["is done then", seen(), "None"],
    [
      "is repaired after it was ready",
      seen({ user: made(true), account: { ...WHOLE, permissions: [MOTD] } }),
      "Repair Grant",
    ],
    ["is looked at again while nobody answers", seen({ user: made(true), account: { problem: "away" } }), "Requeue"],
    ["waits for members that answer", seen({ account: { problem: "away" } }), "Wait ClusterUnavailable"],
    [
      "does not take over a user that it did not make",
      seen({ user: etcdUser(), account: { ...NOTHING, roles: ["a"] } }),
      "Wait UserExists",
    ],
    [
      "nor one that nobody gave a role",
      seen({ user: etcdUser(), account: { ...NOTHING, roles: [] } }),
      "Wait UserExists",
    ],
    ["knows its own in a cluster that was restored", seen({ user: etcdUser(), account: WHOLE }), "RecordTarget"],
    [
      "takes over a user there that an EtcdUser of another name has made",
      seen({ user: etcdUser(), account: { ...NOTHING, roles: ["kvorum.io/etcduser/former"] } }),
      "RecordTarget",
    ],
    [
      "knows its own by the cluster's UID, not by its name",
      seen({ cluster: secured({ uid: "another" }), account: { ...NOTHING, roles: [] } }),
      "Wait UserExists",
    ],
    ["is never the operator", seen({ isReserved: true, account: NOTHING }), "Wait NameReserved"],
    ["leaves a name to who has it", seen({ conflictingUser: "other" }), "Wait NameTaken"],
    ["waits for its cluster", seen({ cluster: undefined }), "Wait ClusterNotFound"],
    ["has no part in one that goes", seen({ cluster: secured({ deletionTimestamp: "now" }) }), "Wait ClusterDeleted"],
    ["waits during a pause", seen({ cluster: secured({}, { paused: true }) }), "Wait ClusterPaused"],
    ["stays ready during a pause", seen({ user: made(true), cluster: secured({}, { paused: true }) }), "Requeue"],
    [
      "gets nothing where nobody signs",
      seen({ cluster: secured({}, { tls: { secrets: { members: { name: "m" }, operator: { name: "o" } } } }) }),
      "Wait NoAuthority",
    ],
    ["waits for TLS", seen({ cluster: secured({}, {}, "Disabled") }), "Wait TlsRequired"],
  ])("%s", (_situation, observation, step) => {
    expect(tell(observation)).toBe(step);
  });
});

describe("what an account lacks", () => {
  const narrow: KeyPermission = { ...SHOP, access: "Read" };

  test.each<readonly [situation: string, wanted: typeof WANTED, account: UserAccount, changes: string]>([
    ["nothing", WANTED, { permissions: [MOTD, SHOP], roles: [ROLE] }, ""],
    [
      "another access to the same keys is one change",
      { ...WANTED, permissions: [narrow] },
      { ...WHOLE, permissions: [SHOP] },
      "Grant",
    ],
    [
      "one of two for the same keys goes",
      { ...WANTED, permissions: [narrow] },
      { ...WHOLE, permissions: [narrow, SHOP] },
      "Revoke Grant",
    ],
    [
      "what is new comes before what goes",
      { ...WANTED, permissions: [MOTD] },
      { ...WHOLE, permissions: [SHOP] },
      "Grant Revoke",
    ],
    [
      "what another EtcdUser gave it goes",
      WANTED,
      { ...NOTHING, roles: ["kvorum.io/etcduser/former"] },
      "AddRole Grant Grant TakeRole GiveRole",
    ],
    [
      "roles of the spec, and no others",
      { ...WANTED, roles: [ROLE, "a"] },
      { ...WHOLE, roles: ["b", ROLE] },
      "TakeRole GiveRole",
    ],
  ])("%s", (_situation, wanted, account, changes) => {
    expect(words(accountChanges(wanted, account))).toBe(changes);
  });
});

describe("the deletion of an EtcdUser", () => {
  test.each<readonly [situation: string, args: Parameters<typeof userDeletionStep>, step: string]>([
    ["looks first", [made(), secured()], "Observe"],
    ["takes user and role with it", [made(), secured(), WHOLE], "DeleteUser DeleteRole"],
    ["takes what is left", [made(), secured(), { ...WHOLE, roles: undefined }], "DeleteRole"],
    ["is done then", [made(), secured(), NOTHING], "Release"],
    ["waits for members that answer", [made(), secured(), { problem: "away" }], "Wait"],
    ["waits during a pause", [made(), secured({}, { paused: true })], "Wait"],
    ["does not wait for a cluster that is gone", [made(), undefined], "Release"],
    ["nor for one that goes", [made(), secured({ deletionTimestamp: "now" })], "Release"],
    ["does not touch another cluster of that name", [made(), secured({ uid: "another" })], "Release"],
    ["does not touch what was never made", [etcdUser(), secured()], "Release"],
  ])("%s", (_situation, args, step) => {
    const told = userDeletionStep(...args);
    expect(told.kind === "Change" ? words(told.changes) : told.kind).toBe(step);
  });
});

/** One of several that name the user u. */
function namesake(name: string, creationTimestamp: string, status?: EtcdUser["status"]): EtcdUser {
  const user = etcdUser({ name: "u" }, name);
  return { ...user, metadata: { ...user.metadata, creationTimestamp }, ...(status && { status }) };
}

test("of several EtcdUsers with one user it belongs to the one that it was made for, else to the oldest", () => {
  const [young, old] = [namesake("a", "2026-02-01T00:00:00Z"), namesake("b", "2026-01-01T00:00:00Z")];
  expect(firstUser([young, old])).toBe(old);
  const owner = namesake("c", "2026-03-01T00:00:00Z", { user: "u" });
  expect(firstUser([young, old, owner])).toBe(owner);
});

test("drift that is only to be reported stays until the spec changes, and certificates are still renewed", () => {
  const ready: EtcdUser = { ...made(true), spec: { ...made().spec, drift: "Report" } };
  const account = { ...WHOLE, permissions: [SHOP] };
  const user = { ...ready, status: userStatus(ready, { reason: "Drifted", message: "" }, NOW_MS) };
  for (const each of [ready, user]) expect(tell(seen({ user: each, account }))).toBe("Wait Drifted");
  expect(userStep(seen({ user, account, hasSecret: false })).kind).toBe("WriteSecret");
  expect(userStep(seen({ user, account: { problem: "no leader" } })).kind).toBe("Requeue");
  expect(userStep(seen({ user })).kind).toBe("None");
  const edited = { ...user, metadata: { ...user.metadata, generation: 7 } };
  expect(userStep(seen({ user: edited, account })).kind).toBe("Change");
});
