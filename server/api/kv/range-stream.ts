import type { Caller } from "../../auth/caller.ts";
import { must } from "../../base/assert.ts";
import { DomainError } from "../../base/domain-error.ts";
import type { Fetching } from "../../mvcc/fetching.ts";
import type { RangeAnswer } from "../../mvcc/range-answer.ts";
import { RangePieces } from "../../mvcc/range-pieces.ts";
import { StreamedRange } from "../../mvcc/streamed-range.ts";
import type { Node } from "../../node/node.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type RangeRequest,
  type RangeStreamResponse,
} from "../../proto/gen/rpc_pb.js";
import { hasRevisionBounds } from "../../proto/revision-bounds.ts";
import type { StreamCall } from "../../rpc/service.ts";
import { Code, RpcError } from "../../rpc/status.ts";
import type { Access } from "../access.ts";
import { consistencyLevels, awaitConsistency } from "../consistency-levels.ts";
import { completeHeader } from "../header.ts";
import { checkRange } from "./kv-checks.ts";
import { patientDrain } from "../patient-drain.ts";
import { refuseIfCorrupt, refuseOnLearner } from "../refusals.ts";

/** What two pieces take on their way: as records, and as messages. */
const ROOM_BYTES = 4 * 1024 * 1024;

/** After this a stream gives way to a compaction: who takes a few bytes now and then would keep it waiting until the quota is full. */
const MAX_HOLD_MS = 5 * 60 * 1000;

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
    await access.readFor(call, check, () => sendPieces(node, request, call));
    return;
  }
}

/** Pieces come in the order of their keys, in etcd's words. */
function checkStreamable(request: RangeRequest): void {
  const { sortOrder, sortTarget } = request;
  const isSorted = sortOrder !== SortOrder.NONE && (sortOrder !== SortOrder.ASCEND || sortTarget !== SortTarget.KEY);
  if (isSorted) throw new RpcError(Code.UNIMPLEMENTED, "RangeStream does not support custom sort orders");
  if (hasRevisionBounds(request)) {
    throw new RpcError(Code.UNIMPLEMENTED, "RangeStream does not support revision filters");
  }
}

async function sendPieces(node: Node, request: RangeRequest, call: RangeCall): Promise<void> {
  refuseIfCorrupt(node);
  // For all pieces, since there are two at a time.
  await node.makeRoom(call, ROOM_BYTES);
  const reads = node.holdReads();
  const untilMs = node.clock.monotonicMs() + MAX_HOLD_MS;
  const send = async (message: StreamedRange): Promise<void> => {
    if (call.isCancelled) throw new DomainError("canceled");
    if (!call.send(message)) await patientDrain(call, node.clock);
    // It is being taken.
    await node.makeRoom(call, 0);
    if (reads.isInTheWay() && node.clock.monotonicMs() > untilMs) throw new DomainError("compacted");
  };
  const begun: Promise<StreamedRange>[] = [];
  try {
    const { mvcc } = node.machine;
    const pieces = new RangePieces(mvcc, mvcc, request);
    while (!pieces.isOver) {
      const { read } = await reads.run(pieces.next(), call);
      const message = reads.run(messageOf(node, request, read), call);
      // Its failure is met when it is its turn.
      message.catch(() => undefined);
      // LevelDB reads this piece while the one before is put together and sent.
      if (begun.push(message) > 1) await send(await must(begun.splice(0, 1)[0]));
    }
    await send(await must(begun[0]));
  } finally {
    await Promise.allSettled(begun);
    reads.release();
  }
}

function* messageOf(node: Node, request: RangeRequest, read: Fetching<RangeAnswer>): Fetching<StreamedRange> {
  const startMs = node.clock.monotonicMs();
  const piece = yield* read;
  // Only the last one has a header.
  const message = new StreamedRange(piece.header ? completeHeader(node, piece) : piece);
  yield* message.encode();
  node.tallies.apply.onRange(request, true, node.clock.monotonicMs() - startMs);
  return message;
}
