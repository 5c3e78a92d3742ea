import { Cluster, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { badCall, type BadCall } from "./bad-call.ts";

const { memberAdd, memberRemove, memberUpdate, memberPromote } = Cluster.method;
const { alarm, hashKV, moveLeader, downgrade } = Maintenance.method;
const url = "http://127.0.0.1:9";
/** A value that is not defined in any of the enums. */
const UNKNOWN = 9 as never;
const [VALIDATE, ENABLE, CANCEL] = [0, 1, 2];

const MEMBERS: readonly BadCall[] = [
  badCall(memberAdd, {}),
  badCall(memberAdd, { peerURLs: [""] }),
  badCall(memberAdd, { peerURLs: ["127.0.0.1:9"] }),
  badCall(memberAdd, { peerURLs: ["http://127.0.0.1"] }),
  badCall(memberAdd, { peerURLs: ["ftp://127.0.0.1:9"] }),
  badCall(memberAdd, { peerURLs: ["http://127.0.0.1:9/path"] }),
  badCall(memberAdd, { peerURLs: ["http://[::1"] }),
  badCall(memberAdd, { peerURLs: [url, ":"] }),
  badCall(memberAdd, { isLearner: true }),
  badCall(memberAdd, { peerURLs: [url], isLearner: true }),
  // These calls add a second URL, because etcd derives the same ID from the same URLs within the same second.
  badCall(memberAdd, { peerURLs: [url, "http://127.0.0.1:13"], isLearner: true }),
  badCall(memberAdd, { peerURLs: [url, "http://127.0.0.1:14"] }),
  badCall(memberAdd, { peerURLs: ["http://127.0.0.1:10"], isLearner: true }),
  badCall(memberRemove, {}),
  badCall(memberRemove, { ID: 99n }),
  badCall(memberUpdate, {}),
  badCall(memberUpdate, { ID: 99n }),
  badCall(memberUpdate, { ID: 99n, peerURLs: ["nowhere"] }),
  badCall(memberUpdate, { ID: 99n, peerURLs: ["http://127.0.0.1:11"] }),
  badCall(memberUpdate, { ID: 99n, peerURLs: [url] }),
  badCall(memberPromote, {}),
  badCall(memberPromote, { ID: 99n }),
];

const MAINTENANCE: readonly BadCall[] = [
  // An unknown action is not tested here, because it crashes real etcd.
  badCall(alarm, { action: 1 }),
  badCall(alarm, { action: 2 }),
  badCall(alarm, { action: 2, alarm: 1 }),
  badCall(alarm, { action: 0, alarm: UNKNOWN }),
  badCall(alarm, { action: 2, alarm: UNKNOWN, memberID: 7n }),
  badCall(hashKV, { revision: 1_000_000n }),
  // A negative revision is not tested: etcd hashes an empty history for it, while Kvorum uses the current revision.
  badCall(hashKV, { revision: 1n }),
  badCall(moveLeader, {}),
  badCall(moveLeader, { targetID: 99n }),
  badCall(downgrade, {}),
  badCall(downgrade, { action: UNKNOWN }),
  badCall(downgrade, { action: UNKNOWN, version: "3.5" }),
  ...["", "x", "3", "3.", "3.6", "3.7", "3.4", "4.0", "3.5.0", "-3.5", "3.5.0.0", " 3.5"].flatMap((version) => [
    badCall(downgrade, { action: VALIDATE, version }),
    ...(version === "3.5.0" ? [] : [badCall(downgrade, { action: ENABLE, version })]),
  ]),
  badCall(downgrade, { action: CANCEL }),
  badCall(downgrade, { action: CANCEL, version: "x" }),
];

/** Bad calls to the Cluster and Maintenance services. */
export const BAD_CLUSTER_CALLS: readonly BadCall[] = [...MEMBERS, ...MAINTENANCE];
