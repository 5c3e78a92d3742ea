import type { Caller } from "../../../state/auth/caller.ts";
import { must } from "../../../lib/base/assert.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Fetching } from "../../../state/mvcc/fetching.ts";
import { readRange, type RangeWireResponse } from "../../../state/mvcc/range-wire-response.ts";
import { RangeChunks, streamBytes } from "../../../state/mvcc/range-chunks.ts";
import { StreamedRange } from "../../../state/mvcc/streamed-range.ts";
import type { Node } from "../../../member/assembly/node.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type RangeRequest,
  type RangeStreamResponse,
} from "../../../lib/proto/gen/rpc_pb.js";
import { hasRevisionBounds } from "../../../lib/proto/revision-bounds.ts";
import type { StreamCall } from "../../../lib/rpc/service.ts";
import { Code, RpcError } from "../../../lib/rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { completeHeader } from "../header.ts";
import { LongCall } from "../long-call.ts";
import { checkRange } from "./kv-checks.ts";
import { drainWithTimeout } from "../drain-with-timeout.ts";
import { refuseIfCorrupt, refuseOnLearner } from "../refusals.ts";

/**
 * After this time, a stream that blocks a compaction or a snapshot installation is aborted. Otherwise a client that
 * reads very slowly could delay a compaction until the quota is full.
 */
const MAX_BLOCKING_STREAM_MS = 5 * 60 * 1000;

type RangeCall = StreamCall<RangeRequest, RangeStreamResponse>;

/**
 * Handles the RangeStream RPC (etcd 3.7), which returns a range in chunks. All chunks are read at one revision, which
 * is protected from compaction while the stream runs.
 */
export async function rangeStream(node: Node, access: Access, call: RangeCall): Promise<void> {
  refuseOnLearner(node);
  for await (const request of call.requests) {
    checkRange(request);
    checkStreamable(request);
    await awaitConsistency(node, consistencyLevels["/etcdserverpb.KV/RangeStream"](request));
    const check = (caller: Caller): void => node.machine.auth.rights.checkRead(caller, request);
    const longCall = new LongCall(call);
    const checkPermission = (): void => access.checkStillReadable(longCall, request);
    const send = request.sortTarget === SortTarget.KEY ? sendChunks : sendSorted;
    await access.authorizedRead(longCall, check, () => send(node, request, call, checkPermission));
    return;
  }
}

/** Rejects custom sort orders and revision filters, with etcd's messages. */
function checkStreamable(request: RangeRequest): void {
  const { sortOrder, sortTarget } = request;
  const isSorted = sortOrder !== SortOrder.NONE && (sortOrder !== SortOrder.ASCEND || sortTarget !== SortTarget.KEY);
  if (isSorted) throw new RpcError(Code.UNIMPLEMENTED, "RangeStream does not support custom sort orders");
  if (hasRevisionBounds(request)) {
    throw new RpcError(Code.UNIMPLEMENTED, "RangeStream does not support revision filters");
  }
}

/**
 * Serves a sort target without an order, which etcd accepts. Sorting needs the whole range, so this sends the response of
 * Range as one message. etcd sorts each chunk by itself, and loses keys as a result.
 */
async function sendSorted(
  node: Node,
  request: RangeRequest,
  call: RangeCall,
  checkPermission: () => void,
): Promise<void> {
  refuseIfCorrupt(node);
  const { mvcc } = node.machine;
  const message = await node.read(buildChunkMessage(node, readRange(mvcc, mvcc, request)), call);
  checkPermission();
  if (!call.send(message)) await drainWithTimeout(call, node.clock);
}

async function sendChunks(
  node: Node,
  request: RangeRequest,
  call: RangeCall,
  checkPermission: () => void,
): Promise<void> {
  refuseIfCorrupt(node);
  // One reservation covers all chunks. The range may grow while the stream waits for it.
  for (let reservedBytes = 0; ;) {
    const missingBytes = streamBytes(node.machine.mvcc, request) - reservedBytes;
    const wait = node.reserveMemory(call, missingBytes);
    if (!wait) break;
    await wait;
    reservedBytes += missingBytes;
  }
  const pinnedReads = node.holdReads();
  const blockingDeadlineMs = node.clock.monotonicMs() + MAX_BLOCKING_STREAM_MS;
  const send = async (message: StreamedRange): Promise<void> => {
    if (call.isCancelled) throw new DomainError("canceled");
    checkPermission();
    if (!call.send(message)) await drainWithTimeout(call, node.clock);
    if (pinnedReads.isBlockingOthers() && node.clock.monotonicMs() > blockingDeadlineMs)
      throw new DomainError("compacted");
  };
  const inFlight: Promise<StreamedRange>[] = [];
  try {
    const { mvcc } = node.machine;
    const chunks = new RangeChunks(mvcc, mvcc, request);
    while (!chunks.isDone) {
      const { read } = await pinnedReads.run(chunks.next(), call);
      const message = pinnedReads.run(buildChunkMessage(node, read), call);
      // A rejection is handled later, when this message is awaited.
      message.catch(() => undefined);
      // LevelDB reads this chunk while the previous one is assembled and sent.
      if (inFlight.push(message) > 1) await send(await must(inFlight.splice(0, 1)[0]));
    }
    await send(await must(inFlight[0]));
  } finally {
    await Promise.allSettled(inFlight);
    pinnedReads.release();
  }
}

function* buildChunkMessage(node: Node, read: Fetching<RangeWireResponse>): Fetching<StreamedRange> {
  const startMs = node.clock.monotonicMs();
  const chunk = yield* read;
  // Only the last chunk has a header.
  const message = new StreamedRange(chunk.header ? completeHeader(node, chunk) : chunk);
  yield* message.encode();
  node.stats.apply.onRange(true, node.clock.monotonicMs() - startMs);
  return message;
}
