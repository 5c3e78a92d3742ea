import type { Mutant } from "../mutant.ts";

const SIMULATION = "test/simulation/server/member/etcd-returns.test.ts";
const TRANSPORT = "test/unit/server/consensus/transport/peer-network.test.ts";

/** Bugs that let a membership change reach an etcd that cannot apply it. */
export const ETCD_PEER_MUTANTS: readonly Mutant[] = [
  {
    name: "etcd-gets-entries",
    rule: "A leader sends an etcd a snapshot in place of a joint change.",
    file: "server/consensus/raft/replication.ts",
    find: "  if (withheld) return sendSnapshotAfter(raft, to, progress, withheld.index);\n",
    replace: "",
    tests: SIMULATION,
  },
  {
    name: "etcd-gets-joint-snapshot",
    rule: "A leader sends an etcd no snapshot of a joint configuration.",
    file: "server/consensus/raft/replication.ts",
    find: "!(isJoint(raft.tracker.configuration) && raft.config.cannotApply?.(to, leaveJointEntry))",
    replace: "true",
    tests: "test/simulation/server/consensus/raft-simulation.test.ts",
  },
  {
    name: "etcd-before-it-is-known",
    rule: "A joint change does not reach an etcd that the sender still takes for Kvorum.",
    file: "server/lib/proto/kvorum-only.ts",
    find: "entries.some(isKvorumOnlyEntry) || ",
    replace: "",
    tests: TRANSPORT,
  },
  {
    name: "etcd-adds-standby",
    rule: "An etcd does not apply the addition of a standby.",
    file: "server/lib/proto/kvorum-only.ts",
    find: ".includes(STANDBY_FIELD)",
    replace: ".includes(STANDBY_FIELD) && false",
    tests: SIMULATION,
  },
  {
    name: "etcd-adds-shared-url",
    rule: "An etcd does not apply the addition of a learner with a voter's peer URL.",
    file: "server/lib/proto/kvorum-only.ts",
    find: " || context.includes(SHARED_URL_FIELD)",
    replace: "",
    tests: SIMULATION,
  },
  {
    name: "etcd-beside-standby",
    rule: "A leader ignores an etcd that returns to a cluster with a standby.",
    file: "server/consensus/driver/safeguards/etcd-peers.ts",
    find: "!client.mustRunKvorum(id)",
    replace: "true",
    tests: SIMULATION,
  },
  {
    name: "etcd-stream",
    rule: "A stream that an etcd has opened carries no joint change.",
    file: "server/consensus/transport/peer.ts",
    find: "attach(response, isSentByEtcd(response.req.headers))",
    replace: "attach(response)",
    tests: TRANSPORT,
  },
  {
    name: "etcd-post",
    rule: "etcd rejects a POST with a joint change.",
    file: "server/consensus/transport/network-identity.ts",
    find: "isKvorumOnlyMessage(message) && ",
    replace: "false && ",
    tests: TRANSPORT,
  },
];
