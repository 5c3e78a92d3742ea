import { expect, test } from "vitest";
import { backupSource } from "#/operator/plan/backup/backup-source.ts";
import type { MemberStatus } from "#/operator/types/cluster/etcd-cluster-status.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";

const survivor: MemberStatus = { name: "x-2", phase: "Running", healthy: false };
const lost: MemberStatus = {
  name: "x-1",
  phase: "Waiting",
  healthy: false,
  message: "x-1 is waiting with an empty volume",
};

/** A cluster that has lost its quorum. */
const cluster = {
  ...etcdCluster({ replicas: 3, storage: { size: "1Gi" } }),
  status: {
    clusterID: "c0de",
    members: [lost, survivor],
    conditions: [
      { type: "QuorumHealthy", status: "False", reason: "QuorumLost", message: "1 of 3", lastTransitionTime: "" },
    ],
  },
} as unknown as EtcdCluster;

test("without a quorum, a backup that names no member has no source", () => {
  expect(backupSource("x", cluster)).toMatchObject({ kind: "Unavailable", reason: "QuorumLost" });
});

test("a named member can be backed up without a quorum", () => {
  expect(backupSource("x", cluster, "x-2")).toMatchObject({
    kind: "Ready",
    member: "x-2",
    endpoints: ["http://x-2.x-peers.ns.svc:2379"],
    allowWithoutQuorum: true,
  });
});

test("reports why a named member cannot provide a snapshot", () => {
  const waitingMessage = "x-1 cannot provide a snapshot yet: x-1 is waiting with an empty volume";
  expect(backupSource("x", cluster, "x-1")).toMatchObject({ reason: "NoHealthyMember", message: waitingMessage });
  const unknownPodMessage = "EtcdCluster x has no pod y-0: its pods are x-1, x-2";
  expect(backupSource("x", cluster, "y-0")).toMatchObject({ reason: "NoSuchMember", message: unknownPodMessage });
});

test.each([
  ["only the intact leader", ["x-0", "x-2"], ["x-1"]],
  ["every member if all are damaged", ["x-0", "x-1", "x-2"], ["x-0", "x-2", "x-1"]],
])("with damaged followers, the Job gets %s", (_, damaged, expected) => {
  const members = ["x-0", "x-1", "x-2"].map((name) => ({
    name,
    role: name === "x-1" ? "Leader" : "Follower",
    phase: "Running",
    healthy: true,
    ...(damaged.includes(name) && { damage: { since: "", findings: [] } }),
  }));
  const status = { clusterID: "c0de", members, conditions: [{ type: "QuorumHealthy", status: "True" }] };
  expect(backupSource("x", { ...cluster, status } as unknown as EtcdCluster)).toMatchObject({
    member: expected[0],
    endpoints: expected.map((name) => `http://${name}.x-peers.ns.svc:2379`),
  });
});

test.each([
  ["Disabled", "http"],
  ["Optional", "https"],
  ["Required", "https"],
])("if the members' TLS mode is %s, the Job connects with %s", (mode, scheme) => {
  const { endpoints } = backupSource("x", { ...cluster, status: { ...cluster.status, tls: { mode } } }, "x-2");
  expect(endpoints).toEqual([`${scheme}://x-2.x-peers.ns.svc:2379`]);
});

const FOLLOWER = { phase: "Running", healthy: true, role: "Follower", raftIndex: 10 };

test.each([
  ["is further ahead", {}, "x-1"],
  ["is unhealthy", { healthy: false }, "x-0"],
  ["is not running", { phase: "Starting" }, "x-0"],
  ["is a learner", { role: "Learner" }, "x-0"],
])("the snapshot comes from the most recent follower that serves: the second one %s", (_, changes, member) => {
  const members = [
    { ...FOLLOWER, name: "x-0" },
    { ...FOLLOWER, name: "x-1", raftIndex: 11, ...changes },
  ];
  const status = { clusterID: "c0de", members, conditions: [{ type: "QuorumHealthy", status: "True" }] };
  expect(backupSource("x", { ...cluster, status })).toMatchObject({ kind: "Ready", member });
});
