import { describe, expect, test } from "vitest";
import { fromStandby, NO_PASSWORD } from "#/operator/plan/user/from-standby.ts";
import { userDeletionStep } from "#/operator/plan/user/user-deletion.ts";
import { userStep } from "#/operator/plan/user/user-step.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";

const RECORD = { clusterUID: "uid-of-x", generation: 1, password: "first" };
const ROLE = "kvorum.io/etcduser/shop";

function site(role, { uid = "uid-of-x", bootstrap, status = {} } = {}) {
  const cluster = etcdCluster({ ...(bootstrap && { bootstrap }) });
  return {
    ...cluster,
    metadata: { ...cluster.metadata, uid },
    status: { clusterID: "c1", tls: { mode: "Required" }, ...(role && { partner: { role } }), ...status },
  };
}

function userWith(record, { generation = 1, apply } = {}) {
  const user = etcdUser({ login: "Password" });
  return {
    ...user,
    metadata: { ...user.metadata, generation, annotations: { "kvorum.io/apply": apply } },
    status: { user: "shop", clusterUID: "uid-of-x", fromStandby: record },
  };
}

describe("the record of an EtcdUser", () => {
  test.each([
    ["a standby", site("Standby")],
    ["a site in a switchover", site("Switching")],
    ["a site that is failing over", site("Standby", { status: { clusterID: undefined, life: "uid-of-x.r" } })],
  ])("follows every change beside %s", (_title, cluster) => {
    const user = userWith(RECORD, { generation: 2, apply: "1" });
    expect(fromStandby(user, cluster, "second")).toEqual({ ...RECORD, generation: 2, password: "second", apply: "1" });
  });

  test.each([
    ["an ordinary cluster", site(undefined)],
    ["a primary", site("Primary")],
    ["a site that may become the first primary", site("Standby", { status: { clusterID: undefined } })],
  ])("does not begin beside %s", (_title, cluster) => {
    expect(fromStandby(userWith(undefined), cluster, "first")).toBeUndefined();
  });

  const { generation: _generation, ...passwordOnly } = RECORD;
  const { password: _password, ...specOnly } = RECORD;
  const annotated = { ...RECORD, apply: "1" };
  test.each([
    ["nothing changes", userWith(RECORD), "first", RECORD],
    ["the spec changes", userWith(RECORD, { generation: 2 }), "first", passwordOnly],
    ["the password changes", userWith(RECORD), "second", specOnly],
    ["both change", userWith(RECORD, { generation: 2 }), "second", undefined],
    ["the Secret is missing", userWith(RECORD), NO_PASSWORD, RECORD],
    ["the operator writes the first password", userWith({ ...RECORD, password: NO_PASSWORD }), "first", RECORD],
    ["the annotation is new", userWith(annotated, { apply: "2" }), "first", undefined],
    ["the annotation is old", userWith(annotated, { apply: "1" }), "first", annotated],
    ["the annotation is removed", userWith(annotated), "first", annotated],
  ])("keeps only what no person has changed on the new primary, if %s", (_title, user, password, expected) => {
    expect(fromStandby(user, site("Primary"), password)).toEqual(expected);
  });

  const moved = { ...RECORD, clusterUID: "new" };
  test.each([
    ["is gone", undefined, RECORD],
    ["has no data yet", site(undefined, { uid: "new", status: { clusterID: undefined } }), RECORD],
    ["has adopted the volumes", site(undefined, { uid: "new", bootstrap: { adopt: "uid-of-x" } }), moved],
    ["comes from a backup", site(undefined, { uid: "new", bootstrap: { restore: { key: "k" } } }), moved],
    ["has started empty", site(undefined, { uid: "new" }), undefined],
  ])("stays as long as the data may, if the cluster %s", (_title, cluster, expected) => {
    expect(fromStandby(userWith(RECORD), cluster, "first")).toEqual(expected);
  });
});

describe("on a new primary", () => {
  const desired = { permissions: [], roles: [ROLE] };
  const missing = { permissions: undefined, roles: undefined };

  test.each([
    [RECORD, missing, { kind: "Wait", reason: "Stale", message: expect.stringContaining("delete this EtcdUser") }],
    [RECORD, { ...desired, roles: [ROLE, "more"] }, { reason: "Stale", message: expect.stringContaining("correct") }],
    [RECORD, desired, { kind: "ComparePassword" }],
    [{ ...RECORD, generation: undefined }, missing, { kind: "Change" }],
    [{ ...RECORD, password: undefined }, desired, { kind: "SetPassword" }],
  ])("the record %j and the account %j lead to %j", (record, account, step) => {
    const observation = { user: userWith(record), cluster: site("Primary"), desired, account, secret: "Current" };
    expect(userStep(observation)).toMatchObject(step);
  });

  test.each([
    [[ROLE], { kind: "Change", changes: [{ kind: "DeleteUser" }] }],
    [["kvorum.io/etcduser/successor"], { kind: "Release" }],
  ])("the deletion of a stale EtcdUser whose user has the roles %j leads to %j", (roles, step) => {
    expect(userDeletionStep(userWith(RECORD), site("Primary"), { permissions: undefined, roles })).toEqual(step);
  });
});
