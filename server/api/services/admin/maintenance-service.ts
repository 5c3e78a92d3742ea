import { createHash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { DEFAULT_QUOTA_BYTES } from "../../../member/assembly/node-options.ts";
import type { Node } from "../../../member/assembly/node.ts";
import { failAsDamaged } from "../../../lib/ports/damage-error.ts";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmResponseSchema,
  AlarmType,
  DefragmentResponseSchema,
  HashKVResponseSchema,
  HashResponseSchema,
  MoveLeaderResponseSchema,
  StatusResponseSchema,
  type AlarmRequest,
  type AlarmResponse,
  type Maintenance,
  type SnapshotRequest,
  type SnapshotResponse,
  type StatusResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import type { CallContext, Implementation, StreamCall } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { alarmName } from "../../../state/apply/alarm-name.ts";
import { downgrade } from "./downgrade.ts";
import { headerOf } from "../header.ts";
import { LongCall } from "../long-call.ts";
import { drainWithTimeout } from "../drain-with-timeout.ts";
import type { ServingState } from "./serving-state.ts";
import { refuseOnLearner } from "../refusals.ts";
import { write } from "../write.ts";

/** etcd's snapshotSendBufferSize. */
const SNAPSHOT_CHUNK_BYTES = 32 * 1024;

/**
 * etcd's Maintenance service: alarms, status, defragmentation, hashes, snapshots, leadership transfer and downgrade. If
 * `servingState` is given, the gRPC health service reports NOT_SERVING while the member defragments.
 */
export function maintenanceService(
  node: Node,
  access: Access,
  servingState: ServingState | undefined,
): Implementation<typeof Maintenance> {
  return {
    alarm: (request, call) => alarm(node, access, request, call),
    async status(_request, call) {
      await access.requireCaller(call);
      return status(node);
    },
    // etcd refuses this on a learner, which then raises NOSPACE again after every recovery.
    async defragment(_request, call) {
      await access.requireAdmin(call);
      await (servingState
        ? servingState.suspendDuring(() => node.state.defragmenter.run())
        : node.state.defragmenter.run());
      return create(DefragmentResponseSchema);
    },
    async hash(_request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      const hash = await node.state.hashing.hash(call).catch(failAsDamaged);
      return create(HashResponseSchema, { hash, header: headerOf(node) });
    },
    async hashKV(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      const { hash, revision, compactRevision } = await node.state.hashing
        .hashKv(Number(request.revision), call)
        .catch(failAsDamaged);
      return create(HashKVResponseSchema, {
        header: headerOf(node),
        hash,
        compactRevision: BigInt(compactRevision),
        hashRevision: BigInt(revision),
      });
    },
    async snapshot(call) {
      const longCall = new LongCall(call);
      await access.requireAdmin(longCall);
      await streamSnapshot(node, call, () => access.checkStillAdmin(longCall));
    },
    async moveLeader(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      await node.transferLeader(request.targetID);
      return create(MoveLeaderResponseSchema);
    },
    async downgrade(request, call) {
      refuseOnLearner(node);
      await access.requireAdmin(call);
      return downgrade(node, request, call);
    },
  };
}

/** Handles the Alarm RPC. Any authenticated user may list alarms. Raising or disarming one requires the root role. */
async function alarm(node: Node, access: Access, request: AlarmRequest, call: CallContext): Promise<AlarmResponse> {
  refuseOnLearner(node);
  // etcd would write an unknown action to the log, and crash when it applies the entry.
  if (AlarmAction[request.action] === undefined) throw new RpcError(Code.INVALID_ARGUMENT, "unknown alarm action");
  if (request.action !== AlarmAction.GET) {
    const checked = access.shareChecks(call);
    await access.requireAdmin(checked);
    return write<AlarmResponse>(node, access, checked, { alarm: request });
  }
  await access.requireCaller(call);
  await awaitConsistency(node, consistencyLevels["/etcdserverpb.Maintenance/Alarm"](request));
  const activeAlarms = node.machine.alarms.list(request.alarm);
  const alarms = activeAlarms.filter(({ memberID }) => request.memberID === 0n || memberID === request.memberID);
  return create(AlarmResponseSchema, { header: headerOf(node), alarms });
}

function status(node: Node): StatusResponse {
  const { machine, raftStatus, config } = node;
  const { alarms, sizes, membership, compatibility } = machine;
  const errors = raftStatus.leader === 0n ? ["etcdserver: no leader"] : [];
  for (const { memberID, alarm: type } of alarms.list(AlarmType.NONE)) {
    errors.push(`memberID:${String(memberID)} alarm:${alarmName(type)}${compatibility.alarmSuffix}`);
  }
  for (const index of machine.failedEntries.list) errors.push(`kvorum: entry ${String(index)} could not be applied`);
  return create(StatusResponseSchema, {
    header: headerOf(node),
    version: compatibility.version,
    dbSize: BigInt(sizes.dbSize),
    dbSizeInUse: BigInt(sizes.dbSizeInUse),
    leader: raftStatus.leader,
    raftIndex: BigInt(raftStatus.commitIndex),
    raftTerm: BigInt(raftStatus.term),
    raftAppliedIndex: BigInt(raftStatus.appliedIndex),
    errors,
    isLearner: node.isLearner,
    storageVersion: machine.storageVersion.detected ?? "",
    dbSizeQuota: BigInt(config.quotaBytes === 0 ? DEFAULT_QUOTA_BYTES : config.quotaBytes),
    downgradeInfo: {
      enabled: membership.downgrade.isEnabled,
      targetVersion: membership.downgrade.targetVersion,
    },
  });
}

/** Streams the snapshot in chunks, followed by its SHA-256 in a separate message. */
async function streamSnapshot(
  node: Node,
  call: StreamCall<SnapshotRequest, SnapshotResponse>,
  checkPermission: () => void,
): Promise<void> {
  const startMs = node.clock.monotonicMs();
  // As in etcd, the version is read before the snapshot is taken.
  const version = node.machine.storageVersion.storedVersion ?? "";
  const snapshotFile = await node.state.snapshots
    .takeForClient(must(call.consumer, "the call has a response consumer"), () => !call.isCancelled)
    .catch(failAsDamaged);
  try {
    const hash = createHash("sha256");
    let remainingSnapshotBytes = snapshotFile.sizeBytes;
    // `send` encodes immediately, so the chunk's buffer may be reused.
    const send = async (blob: Uint8Array): Promise<void> => {
      checkPermission();
      const message = { blob, remainingBytes: BigInt(remainingSnapshotBytes), version };
      if (!call.send({ $typeName: "etcdserverpb.SnapshotResponse", ...message }))
        await drainWithTimeout(call, node.clock);
    };
    for await (const chunk of snapshotFile.read()) {
      hash.update(chunk);
      for (let from = 0; from < chunk.length; from += SNAPSHOT_CHUNK_BYTES) {
        if (call.isCancelled) throw new DomainError("canceled");
        const blob = chunk.subarray(from, from + SNAPSHOT_CHUNK_BYTES);
        remainingSnapshotBytes -= blob.length;
        await send(blob);
      }
    }
    await send(hash.digest());
    node.logger.info("successfully sent database snapshot to client", {
      "total-bytes": snapshotFile.sizeBytes,
      "local-member-id": hexId(node.selfId),
      "storage-version": version,
      took: `${(node.clock.monotonicMs() - startMs).toFixed(1)}ms`,
    });
  } catch (error) {
    failAsDamaged(error);
  } finally {
    await snapshotFile.release();
  }
}
