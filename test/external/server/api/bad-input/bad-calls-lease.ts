import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { badCall, type BadCall } from "./bad-call.ts";

const { leaseGrant, leaseRevoke, leaseTimeToLive, leaseKeepAlive, leaseLeases } = Lease.method;
const MIN_INT64 = -9_223_372_036_854_775_808n;
const MAX_INT64 = 9_223_372_036_854_775_807n;
/** The longest TTL that etcd accepts. */
const MAX_TTL = 9_000_000_000n;

/** Bad calls to the Lease service. */
export const BAD_LEASE_CALLS: readonly BadCall[] = [
  badCall(leaseGrant, { ID: 7n }),
  badCall(leaseGrant, { ID: 7n, TTL: 60n }),
  badCall(leaseGrant, { ID: 7n, TTL: -1n }),
  badCall(leaseGrant, { ID: 11n, TTL: -1n }),
  badCall(leaseGrant, { ID: 12n, TTL: MIN_INT64 }),
  badCall(leaseGrant, { ID: 13n, TTL: MAX_TTL + 1n }),
  badCall(leaseGrant, { ID: 13n, TTL: MAX_INT64 }),
  badCall(leaseGrant, { TTL: MAX_TTL + 1n }),
  badCall(leaseGrant, { ID: 14n, TTL: MAX_TTL }),
  badCall(leaseGrant, { ID: -7n, TTL: 60n }),
  badCall(leaseGrant, { ID: MIN_INT64, TTL: 60n }),
  badCall(leaseRevoke, {}),
  badCall(leaseRevoke, { ID: 99n }),
  badCall(leaseRevoke, { ID: MAX_INT64 }),
  badCall(leaseRevoke, { ID: -7n }),
  badCall(leaseRevoke, { ID: -7n }),
  badCall(leaseRevoke, { ID: MIN_INT64 }),
  badCall(leaseTimeToLive, {}),
  badCall(leaseTimeToLive, { ID: 99n }),
  badCall(leaseTimeToLive, { ID: 99n, keys: true }),
  badCall(leaseTimeToLive, { ID: MIN_INT64, keys: true }),
  badCall(leaseKeepAlive, [{}], { responses: 1 }),
  badCall(leaseKeepAlive, [{ ID: 99n }, { ID: -1n }], { responses: 2 }),
  badCall(leaseKeepAlive, []),
  badCall(leaseRevoke, { ID: 7n }),
  badCall(leaseRevoke, { ID: 11n }),
  badCall(leaseRevoke, { ID: 12n }),
  badCall(leaseRevoke, { ID: 13n }),
  badCall(leaseRevoke, { ID: 14n }),
  badCall(leaseLeases, {}),
];
