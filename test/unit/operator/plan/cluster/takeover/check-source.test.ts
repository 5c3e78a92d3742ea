import { expect, test } from "vitest";
import { beginTakeOver } from "#/operator/plan/cluster/takeover/check-source.ts";
import { MAX_REPLICAS } from "#/operator/types/cluster/etcd-cluster-spec.ts";

/**
 * Returns the decision on a takeover, in which an EtcdCluster's members replace those of a running etcd. That etcd is
 * healthy and has a single member, which is the default of Bitnami's chart.
 */
function decisionFor(etcdVersion) {
  const source = { kind: "Running", healthy: true, errors: [], etcdVersion, dbSize: 0, clusterId: "c1", clientUrl: "" };
  const members = [
    { id: "1", name: "etcd-0", hasNamespacePeerUrls: true, peerUrls: ["http://etcd-0.etcd-headless:2380"], source },
  ];
  const cluster = { name: "main", desired: 3, tls: { mode: "Optional" } };
  return beginTakeOver({ cluster, members }, { release: "v3.6", hasTlsMode: true, quotaBytes: 2 ** 30 });
}

test.each([
  ["3.4.16", "TakeOverBlocked", 'upgrade it to 3.5, and then use "kubectl kvorum import" instead'],
  ["3.5.21", "TakeOverBlocked", 'a takeover needs 3.5.26 or newer: use "kubectl kvorum import" instead'],
  ["3.5.26", "TakingOver", "from etcd-0"],
  ["3.6.4", "TakingOver", "from etcd-0"],
])("a takeover of etcd %s has the reason %s: %s", (version, reason, message) => {
  expect(decisionFor(version)).toMatchObject({ reason, message: expect.stringContaining(message) });
});

/** Returns the decision on an etcd with a member for each item of `changes`, which may have changes to its `source`. */
function decisionWith({ changes = [{}], mode = "Optional", desired = 3, ...takeOver }) {
  const members = changes.map(({ source, ...fields }, index) => ({
    id: `e${index}`,
    name: `etcd-${index}`,
    hasNamespacePeerUrls: true,
    peerUrls: [`http://etcd-${index}.etcd:2380`],
    source: {
      kind: "Running",
      healthy: true,
      errors: [],
      etcdVersion: "3.6.4",
      dbSize: 0,
      clusterId: "c1",
      clientUrl: `u${index}`,
      ...source,
    },
    ...fields,
  }));
  const cluster = { name: "main", desired, tls: { mode } };
  return beginTakeOver(
    { cluster, members },
    { release: "v3.6", hasTlsMode: true, quotaBytes: 3 * 2 ** 20, ...takeOver },
  );
}

const PEER_TLS = { tls: { peerURLs: ["https://etcd-0.etcd:2380"] } };
const running = (...versions) => ({ changes: versions.map((etcdVersion) => ({ source: { etcdVersion } })) });
const ofSize = (size) => ({ changes: Array.from({ length: size }, () => ({})) });

test("a takeover records the etcd's cluster, members and TLS", () => {
  expect(decisionWith({ ...ofSize(2), ...PEER_TLS, mode: "Required" }).step).toEqual({
    kind: "BeginTakeOver",
    clusterId: "c1",
    members: [0, 1].map((index) => ({ id: `e${index}`, name: `etcd-${index}`, clientURL: `u${index}` })),
    ...PEER_TLS,
  });
});

test.each([
  ["neither TLS nor users", { mode: "Disabled" }],
  ["users and optional TLS", { hasAuth: true }],
  ["peer TLS and optional TLS", PEER_TLS],
  ["etcd 3.7 in mode 3.7", { ...running("3.7.0"), release: "v3.7" }],
  ["a half-upgraded etcd in mode 3.6", running("3.7.0", "3.6.4")],
  ["a database of two thirds of the quota", { changes: [{ source: { dbSize: 2 * 2 ** 20 } }] }],
])("a takeover begins with %s", (_, setup) => {
  expect(decisionWith(setup).step.kind).toBe("BeginTakeOver");
});

test.each([
  ["not the URL of a Service in this namespace", { changes: [{}, { hasNamespacePeerUrls: false }] }],
  ["give the EtcdCluster another name", { changes: [{ peerUrls: ["http://main-0.etcd:2380"] }] }],
  ["etcd-1 is a learner", { changes: [{}, { isLearner: true }] }],
  ["etcd-1 is unhealthy (no leader)", { changes: [{}, { source: { healthy: false } }] }],
  ["etcd-0 is unhealthy (NOSPACE)", { changes: [{ source: { errors: ["NOSPACE"] } }] }],
  ["etcd-1 is silent", { changes: [{}, { source: { kind: "Silent", message: "is silent" } }] }],
  ["wrong password", { accessProblem: "wrong password" }],
  ["unknown CA", { tlsProblem: "unknown CA" }],
  ["3.8.0, which is newer", running("3.7.0", "3.8.0")],
  ["compatibility to v3.7", running("3.7.0")],
  ["compatibility to v3.6", { release: "v3.7" }],
  ["mode to Required", { ...PEER_TLS, mode: "Disabled" }],
  ["mode to Required", { ...PEER_TLS, hasTlsMode: false }],
  ["peers have no certificates", { mode: "Required" }],
  ["peers have no certificates", { hasTlsMode: false }],
  ["has authentication enabled", { mode: "Disabled", hasAuth: true }],
  ["at least 4Mi", { changes: [{}, { source: { dbSize: 2 * 2 ** 20 + 1 } }] }],
  ["spec.replicas to at least 4", ofSize(3)],
  [`spec.replicas to at least ${MAX_REPLICAS}`, ofSize(MAX_REPLICAS - 1)],
  ["cannot outnumber", ofSize(MAX_REPLICAS)],
])("a takeover leaves the etcd alone, and says %j (%#)", (message, setup) => {
  expect(decisionWith(setup)).toMatchObject({
    step: { kind: "Wait" },
    reason: "TakeOverBlocked",
    message: expect.stringContaining(message),
  });
});
