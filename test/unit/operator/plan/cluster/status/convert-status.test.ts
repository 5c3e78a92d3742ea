import { expect, test } from "vitest";
import { convertStatus } from "#/operator/plan/cluster/status/convert-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { claim, rows } from "#/test/unit/operator/plan/observed.ts";

const startedAt = "2026-01-01T00:00:00Z";
const SEED = { podUid: "p0", grantedAt: startedAt, started: false };
const BEGUN = { restoreUID: "r", startedAt, formerClusterID: "c1" };
const STORED = { ...BEGUN, storeRef: { name: "s" }, key: "k" };
const PROMOTION = { ...BEGUN, recoveryID: "d", promotes: "x-1", keeps: "x-0" };
const STANDBY = { partner: { role: "Standby" } };
const convert = (status) =>
  convertStatus({ ...etcdCluster(), status }, [claim(0), claim(1), claim(2, { isKept: true })]);

test.each([
  ["6f304599", "a creation", { seed: SEED }, { cause: "Create", permit: SEED }],
  [
    "719ebaf0",
    "a restore, which saves every volume now",
    { restoring: { ...STORED, formerLife: "u.q" } },
    {
      cause: "Restore",
      request: { id: "r", startedAt, storeRef: { name: "s" } },
      snapshot: { storeRef: { name: "s" }, key: "k" },
      wayBack: { clusterID: "c1", life: "u.q" },
      volumes: rows("Unknown", "Unknown", "Unknown"),
    },
  ],
  [
    "719ebaf0",
    "a recovery with a permit",
    { seed: SEED, restoring: { ...STORED, recoveryID: "d", volumes: [] } },
    { cause: "Recovery", ordinal: 0, permit: SEED, volumes: rows("Unknown", "Unknown", "Unknown") },
  ],
  [
    "e35f926d",
    "a failover in place, which has compared nothing",
    { ...STANDBY, restoring: PROMOTION },
    {
      cause: "Failover",
      source: "Volume",
      ordinal: 1,
      oldCopyUID: "c0",
      volumes: rows("Unknown", "Compared", "Unknown"),
    },
  ],
  [
    "b60c2525",
    "a failover with a permit",
    { seed: SEED, restoring: { ...PROMOTION, compared: [0] }, lastFailover: { formerClusterID: "c1", revision: 7 } },
    { cause: "Failover", parent: { clusterID: "c1", revision: 7 }, volumes: rows("Compared", "Compared", "Unknown") },
  ],
  [
    "e8db7215",
    "a restore that discards the data",
    { restoring: { ...STORED, volumes: [], ordinal: 1 } },
    { ordinal: 1, volumes: rows("Released", "Released", "Unknown") },
  ],
  [
    "e8db7215",
    "a restore that saves the data in another store",
    { restoring: { ...STORED, volumes: [0], replacedStoreRef: { name: "t" } } },
    { request: { storeRef: { name: "t" } }, snapshot: { storeRef: { name: "s" } } },
  ],
])("a status of %s is converted during %s", (_commit, _, status, seeding) => {
  const converted = convert(status);
  expect(converted).toEqual({ partner: status.partner, seeding: expect.anything() });
  expect(converted.seeding).toMatchObject({ ...seeding, phase: "Stop" });
  expect(convert(converted)).toBeUndefined();
});

test("a replacement whose cluster has an ID has no permit and no way back", () => {
  const { seeding } = convert({ clusterID: "c2", seed: SEED, restoring: STORED });
  expect([seeding.ordinal, seeding.permit, seeding.wayBack]).toEqual([0, undefined, undefined]);
});

test.each([
  ["its used permit", { seed: SEED }],
  ["the record of a failover that was canceled", { lastFailover: { formerClusterID: "c1" } }],
])("a cluster at rest loses %s", (_, fields) => {
  expect(convert({ clusterID: "c1", voters: 3, ...fields })).toEqual({ clusterID: "c1", voters: 3 });
});
