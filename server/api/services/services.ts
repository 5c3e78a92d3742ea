import { Health } from "../../lib/proto/gen/health_pb.js";
import { Activity } from "../../lib/proto/gen/kvorum_activity_pb.js";
import { Membership } from "../../lib/proto/gen/kvorum_membership_pb.js";
import {
  Auth,
  Cluster,
  DeleteRangeResponseSchema,
  KV,
  Lease,
  LeaseLeasesResponseSchema,
  LeaseTimeToLiveResponseSchema,
  Maintenance,
  RangeResponseSchema,
  RangeStreamResponseSchema,
  TxnResponseSchema,
  Watch,
  type LeaseKeepAliveResponse,
  type PutResponse,
} from "../../lib/proto/gen/rpc_pb.js";
import { Election } from "../../lib/proto/gen/v3election_pb.js";
import { Lock } from "../../lib/proto/gen/v3lock_pb.js";
import { wireResponseEncoder } from "../../state/mvcc/wire-response.ts";
import { decodeKeepAlive, encodeKeepAliveResponse } from "../../lib/proto/keep-alive-codec.ts";
import { decodeTxn, decodeTxnInSlices } from "../../lib/proto/nested-requests.ts";
import { decodePut, encodePutResponse } from "../../lib/proto/put-codec.ts";
import { decodeRange } from "../../lib/proto/range-codec.ts";
import { bindService, type BoundMethod } from "../../lib/rpc/service.ts";
import { IdGenerator } from "../../lib/base/id-generator.ts";
import { requestTimeoutMs } from "../../member/assembly/node-options.ts";
import type { Node } from "../../member/assembly/node.ts";
import type { ActivePolicy } from "../../state/policy/active-policy.ts";
import type { PasswordHasher } from "../../lib/ports/password-hasher.ts";
import { Access, type TokenScheme } from "./access.ts";
import { activityService, type ActivitySource } from "./admin/activity-service.ts";
import { authService } from "./admin/auth-service.ts";
import { clusterService } from "./admin/cluster-service.ts";
import { electionService } from "./concurrency/election-service.ts";
import { healthService } from "./admin/health-service.ts";
import { kvService } from "./kv/kv-service.ts";
import { leaseService } from "./lease-service.ts";
import { lockService } from "./concurrency/lock-service.ts";
import { maintenanceService } from "./admin/maintenance-service.ts";
import { membershipService } from "./admin/membership-service.ts";
import { encodeSnapshotResponse } from "./admin/snapshot-encoding.ts";
import { RequestLimiter } from "./policy/request-limiter.ts";
import { ServingState } from "./admin/serving-state.ts";
import { sharedWatchEncoder, watchEncoder } from "./watch/watch-encoding.ts";
import { watchService } from "./watch/watch-service.ts";
import { wrapCalls, type WrapperOptions } from "./wrap-calls.ts";

export interface ServiceLimits {
  readonly maxTxnOps: number;
  readonly watchFragmentBytes: number;
  readonly watchProgressIntervalMs: number;
  /** Whether the health service reports NOT_SERVING while the member defragments (feature StopGRPCServiceOnDefrag). */
  readonly stopsOnDefragment: boolean;
}

/** The settings for authenticating users. */
export interface ServiceAuth {
  readonly hasher: PasswordHasher;
  readonly tokens: TokenScheme;
  /** Whether the common name in a client's certificate identifies the user. */
  readonly trustsCertificates: boolean;
}

/** The features that a member may run without. */
export interface ServiceFeatures extends Pick<WrapperOptions, "tracer" | "auditLog"> {
  readonly policy?: ActivePolicy | undefined;
  readonly activity?: ActivitySource | undefined;
  /** Tells whether only the operator may call the member at the moment. */
  readonly isHeld?: (() => boolean) | undefined;
}

/** Returns the methods of every service that a member offers to clients, with their wrappers. */
export function clientServices(
  node: Node,
  limits: ServiceLimits,
  auth: ServiceAuth,
  { policy, activity, tracer, auditLog, isHeld }: ServiceFeatures = {},
): readonly BoundMethod[] {
  const { hasher, tokens, trustsCertificates } = auth;
  const access = new Access({ node, tokens, trustsCertificates });
  const ids = new IdGenerator(node.selfId, node.clock.unixMs());
  const serving = new ServingState();
  const reportImpairment = (): void => serving.setImpaired(node.impairment.movesStreams);
  node.impairment.onChange(reportImpairment);
  reportImpairment();
  const kv = kvService(node, access, { maxTxnOps: limits.maxTxnOps }, policy);
  const lease = leaseService(node, access, () => ids.next());
  const limiter = policy && new RequestLimiter(node, access, policy);
  const watchLimits = { fragmentBytes: limits.watchFragmentBytes, progressIntervalMs: limits.watchProgressIntervalMs };
  const methods = [
    ...bindService(KV, kv, {
      "/etcdserverpb.KV/Put": { decode: decodePut, encode: (response) => encodePutResponse(response as PutResponse) },
      "/etcdserverpb.KV/Range": { decode: decodeRange, encode: wireResponseEncoder(RangeResponseSchema) },
      "/etcdserverpb.KV/RangeStream": { encode: wireResponseEncoder(RangeStreamResponseSchema) },
      "/etcdserverpb.KV/DeleteRange": { encode: wireResponseEncoder(DeleteRangeResponseSchema) },
      "/etcdserverpb.KV/Txn": {
        decode: decodeTxn,
        decodeInSlices: decodeTxnInSlices,
        encode: wireResponseEncoder(TxnResponseSchema),
      },
    }),
    ...bindService(Watch, watchService(node, access, watchLimits, limiter), {
      "/etcdserverpb.Watch/Watch": { encode: watchEncoder, encodeShared: sharedWatchEncoder },
    }),
    ...bindService(Lease, lease, {
      "/etcdserverpb.Lease/LeaseKeepAlive": {
        decode: decodeKeepAlive,
        encode: (response) => encodeKeepAliveResponse(response as LeaseKeepAliveResponse),
      },
      "/etcdserverpb.Lease/LeaseLeases": { encode: wireResponseEncoder(LeaseLeasesResponseSchema) },
      "/etcdserverpb.Lease/LeaseTimeToLive": { encode: wireResponseEncoder(LeaseTimeToLiveResponseSchema) },
    }),
    ...bindService(Cluster, clusterService(node, access)),
    ...bindService(Maintenance, maintenanceService(node, access, limits.stopsOnDefragment ? serving : undefined), {
      "/etcdserverpb.Maintenance/Snapshot": { encode: encodeSnapshotResponse },
    }),
    ...bindService(Lock, lockService({ node, access, kv, lease })),
    ...bindService(Election, electionService({ node, access, kv, lease })),
    ...bindService(Membership, membershipService(node, access)),
    ...(activity ? bindService(Activity, activityService(node, access, activity)) : []),
    ...bindService(Auth, authService({ node, access, hasher })),
    ...bindService(
      Health,
      healthService(serving, node.clock, requestTimeoutMs(node.config), () => node.impairment.isStopAnnounced),
    ),
  ];
  // Without certificates, the hold would keep out the operator too, and would never end.
  const hold = isHeld && trustsCertificates ? { isActive: isHeld, access } : undefined;
  return wrapCalls(methods, { node, maxTxnOps: limits.maxTxnOps, tracer, auditLog, hold, limiter });
}
