import { expect, test } from "vitest";
import { beginTakeOver } from "../../../../../../operator/plan/cluster/takeover/check-source.ts";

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
