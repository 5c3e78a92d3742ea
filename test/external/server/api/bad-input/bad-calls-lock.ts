import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { Election } from "#/server/lib/proto/gen/v3election_pb.js";
import { Lock } from "#/server/lib/proto/gen/v3lock_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { badCall, type BadCall } from "./bad-call.ts";

const { lock, unlock } = Lock.method;
const { campaign, proclaim, leader, resign } = Election.method;
const { leaseGrant, leaseRevoke } = Lease.method;
const [name, key] = [bytes("l"), bytes("l/7")];

/** Bad calls to the Lock and Election services. */
export const BAD_LOCK_CALLS: readonly BadCall[] = [
  badCall(lock, { name, lease: 99n }),
  badCall(lock, { name, lease: -1n }),
  badCall(lock, { lease: 99n }),
  badCall(leaseGrant, { ID: 7n, TTL: 600n }),
  badCall(lock, { lease: 7n }),
  badCall(lock, { name, lease: 7n }),
  badCall(unlock, {}),
  badCall(unlock, { key: bytes("no such lock") }),
  badCall(unlock, { key }),
  badCall(unlock, { key }),
  badCall(campaign, { name, lease: 99n }),
  badCall(campaign, { lease: 99n }),
  badCall(campaign, { lease: 7n }),
  badCall(leader, {}),
  badCall(leader, { name: bytes("nobody") }),
  badCall(proclaim, {}),
  badCall(proclaim, { leader: {} }),
  badCall(proclaim, { leader: { name, key, rev: 1n, lease: 99n }, value: name }),
  badCall(proclaim, { leader: { name, key, rev: -1n, lease: 7n }, value: name }),
  badCall(resign, {}),
  badCall(resign, { leader: {} }),
  badCall(resign, { leader: { name, key, rev: 1n, lease: 99n } }),
  badCall(leaseRevoke, { ID: 7n }),
];
