import { expect, test } from "vitest";
import {
  compacts,
  effectiveSettings,
  settingsStatus,
  withEffectiveSettings,
} from "#/operator/types/cluster/effective-settings.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const HOUR = { mode: "Periodic", retention: "1h" };
const REQUESTS = { cpu: "100m", memory: "256Mi" };
const NEW = {
  compatibility: "v3.7",
  autoCompaction: HOUR,
  requests: REQUESTS,
  tlsMode: "Required",
  networkPolicy: true,
  defragment: "Automatic",
  protectSurvivors: true,
};
const STORED = {
  compatibility: "v3.6",
  tlsMode: "Disabled",
  networkPolicy: false,
  defragment: "Disabled",
  protectSurvivors: false,
};
const WITH_DATA = { clusterID: "c1" };
const ADOPT = { bootstrap: { adopt: "former" } };
const PARTNER = { partner: { name: "y", namespace: "ns", peers: [] } };
const NEW_STATUS = settingsStatus(effectiveSettings(etcdCluster()));

const settingsOf = (spec, status = {}, evidence = {}) =>
  effectiveSettings({ ...etcdCluster(spec), status }, evidence).settings;

test.each([
  ["a new cluster", {}, NEW],
  ["a new cluster that an earlier release has reconciled", { observedGeneration: 1 }, NEW],
  ["a stored cluster", WITH_DATA, STORED],
  ["a stored cluster during a restore in place", { life: "uid-of-x.r" }, STORED],
  [
    "a new cluster once it has data",
    { ...NEW_STATUS, ...WITH_DATA, etcdVersion: "3.7.0", tls: { mode: "Required" } },
    NEW,
  ],
])("%s has the defaults of its origin", (_, status, expected) => {
  expect(settingsOf({}, status)).toEqual(expected);
});

test.each([
  ["an adoption without a record", ADOPT, {}, {}, undefined],
  ["an adoption that was requested after the first status", ADOPT, NEW_STATUS, {}, undefined],
  ["an adoption with a record", ADOPT, {}, { adopted: { retention: "720h" } }, { ...HOUR, retention: "720h" }],
  ["a new cluster beside the volumes of another", {}, {}, { adopted: { retention: "0s" } }, HOUR],
  ["a takeover", { bootstrap: { takeOver: { endpoints: ["http://a:2379"] } } }, {}, {}, undefined],
  ["a cluster that an earlier release began to create", {}, {}, { hasTemplate: true }, undefined],
  ["a cluster that is being created", {}, NEW_STATUS, { hasTemplate: true }, HOUR],
  ["a new pair", PARTNER, {}, {}, HOUR],
  ["the standby of a primary without compaction", PARTNER, NEW_STATUS, { primary: { retention: "0s" } }, undefined],
  ["a standby that has lost sight of that primary", PARTNER, { defaults: { retention: "0s" } }, {}, undefined],
  ["a standby", PARTNER, {}, { primary: { retention: "500" } }, { mode: "Revision", retention: "500" }],
  ["a stored standby", PARTNER, WITH_DATA, { primary: { retention: "1h" } }, undefined],
])("the compaction of %s", (_, spec, status, evidence, expected) => {
  expect(settingsOf(spec, status, evidence).autoCompaction).toEqual(expected);
});

test.each([
  ["0s", false],
  ["0h", false],
  ["5m", true],
])("a retention of %s compacts: %s", (retention, expected) => {
  expect(compacts(settingsOf({ server: { autoCompaction: { retention } } }))).toBe(expected);
});

/** Returns an entry of a LimitRange that sets only `max`, as the API server stores it. */
const defaultedTo = (max) => ({ type: "Container", max, default: max, defaultRequest: max });

test.each([
  [{ requests: { cpu: 2 } }, [], { cpu: "2", memory: "256Mi" }],
  [{ limits: { memory: "128Mi" } }, [], { cpu: "100m" }],
  [{}, [defaultedTo({ cpu: "8", memory: "32Gi" })], { cpu: "100m", memory: "256Mi" }],
  [{}, [{ type: "Pod", min: { cpu: "1", memory: "4Mi" } }], { cpu: "1000m", memory: "256Mi" }],
  [{}, [defaultedTo({ memory: "128Mi" })], { cpu: "100m" }],
  [{}, [defaultedTo({ cpu: "50m", memory: "128Mi" })], undefined],
  [{ requests: { memory: "1Gi" } }, [defaultedTo({ cpu: "50m", memory: "128Mi" })], { memory: "1Gi" }],
])("with the resources %j and the LimitRange %j, the requests are %j", (resources, limitRules, expected) => {
  expect(settingsOf({ resources }, {}, { limitRules }).requests).toEqual(expected);
});

test.each([
  ["a stored cluster that had one", {}, { ...WITH_DATA, restricted: true }, {}, true],
  ["a stored cluster that has one", {}, WITH_DATA, { applied: { networkPolicy: true } }, true],
  ["a stored cluster that lists clients", { access: { clients: [] } }, WITH_DATA, {}, true],
  ["a cluster that declines", { access: { networkPolicy: "None", clients: [] } }, {}, {}, false],
  ["a cluster beside the volumes of an open one", {}, {}, { adopted: { networkPolicy: false } }, false],
])("whether %s gets a NetworkPolicy", (_, spec, status, evidence, expected) => {
  expect(settingsOf(spec, status, evidence).networkPolicy).toBe(expected);
});

test("a spec with a stored cluster's settings gives a new cluster those settings", () => {
  const spec = withEffectiveSettings({ ...etcdCluster(), status: WITH_DATA });
  const autoCompaction = { ...HOUR, retention: "0s" };
  expect(effectiveSettings({ ...etcdCluster(), spec }).settings).toEqual({
    ...STORED,
    autoCompaction,
    requests: REQUESTS,
  });
});
