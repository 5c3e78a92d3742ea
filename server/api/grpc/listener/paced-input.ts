import type { Readable } from "node:stream";
import { must } from "../../../lib/base/assert.ts";
import { Fifo } from "../../../lib/base/fifo.ts";
import { bufferedInput } from "../../../lib/ports/buffered-input.ts";
import { requestWork } from "../../../lib/scheduling/request-work.ts";

/**
 * The number of input bytes that are delivered without delay in one event-loop iteration, for each socket and for all
 * sockets together. Input beyond these budgets is delayed.
 */
const SOCKET_BUDGET_BYTES = 4096;
const TOTAL_BUDGET_BYTES = 64 * 1024;
/** The size of each slice of delayed input. */
const SLICE_BYTES = 8192;
/**
 * Each chunk counts as at least this many bytes toward the budgets. With TLS, every byte can arrive as its own chunk.
 */
const MIN_CHUNK_COST_BYTES = 256;

const usedBytesBySocket = new Map<Readable, number>();
let totalUsedBytes = 0;
/** For each paced socket, the function that adds to the number of holds on its input. */
const holders = new WeakMap<Readable, (change: number) => void>();

/**
 * Delivers a socket's input in slices, spread over event-loop iterations. Call this before any `data` listener is
 * added.
 *
 * Node reads up to 2 MiB from a socket at a time, and an HTTP/1.1 or WebSocket parser cannot stop in the middle of a
 * chunk. If that input consists of six-byte body chunks or pings, parsing it blocks the event loop for a second.
 *
 * This function overrides the stream's `push` and `_read` instead of pausing the stream, because Node's HTTP server can
 * resume a paused stream at any time.
 */
export function paceInput(socket: Readable): void {
  const push = socket.push.bind(socket);
  // oxlint-disable-next-line no-underscore-dangle -- the name that streams have for it
  const read = socket._read.bind(socket);
  /** The chunks that have not been delivered yet. A `rest` of null marks the end of the input. */
  const delayedChunks = new Fifo<{ rest: Uint8Array | null }>();
  let isScheduled = false;
  let holds = 0;
  /** The size of a read that the stream has requested during a hold. */
  let heldReadSize: number | undefined;

  const deliverSlice = (): void => {
    isScheduled = false;
    const first = delayedChunks.peek();
    if (!first || socket.destroyed || holds > 0) return;
    const { rest } = first;
    if (rest && rest.length > SLICE_BYTES) first.rest = rest.subarray(SLICE_BYTES);
    else delayedChunks.take();
    push(rest && rest.subarray(0, SLICE_BYTES));
  };
  const scheduleSlice = (): void => {
    if (!isScheduled) void requestWork.next().then(deliverSlice);
    isScheduled = true;
  };
  Object.assign(socket, {
    push(chunk: Uint8Array | null): boolean {
      const isNext = delayedChunks.length === 0 && holds === 0;
      if (isNext && (chunk === null || tryChargeBudget(socket, chunk.length))) return push(chunk);
      if (delayedChunks.length === 0) scheduleSlice();
      delayedChunks.push({ rest: chunk });
      return false;
    },
    _read(size: number): void {
      if (delayedChunks.length > 0) scheduleSlice();
      else if (holds > 0) heldReadSize = size;
      else read(size);
    },
  });
  holders.set(socket, (change) => {
    holds += change;
    if (holds > 0) return;
    const size = heldReadSize;
    heldReadSize = undefined;
    if (delayedChunks.length > 0) scheduleSlice();
    else if (size !== undefined && !socket.destroyed) read(size);
  });
  // Without the hold, emptying the stream's buffer would fetch more input.
  const resume = holdInput(socket);
  const unread = takeUnread(socket);
  if (unread) socket.push(unread);
  resume();
}

/** Stops delivering and reading a paced socket's input, until the returned function is called. */
export function holdInput(socket: Readable): () => void {
  const addHolds = must(holders.get(socket), "the socket's input is paced");
  addHolds(1);
  return () => addHolds(-1);
}

/**
 * Removes and returns the input that was buffered during protocol detection, if it exceeds the socket's budget. If the
 * stream has ended, the input is left in place, because it could not be pushed again.
 */
function takeUnread(socket: Readable): Uint8Array | null {
  // oxlint-disable-next-line no-underscore-dangle -- `readableEnded` is true only once all has been read
  const { ended } = (socket as Readable & { _readableState: { ended: boolean } })._readableState;
  return ended || socket.readableLength <= SOCKET_BUDGET_BYTES ? null : bufferedInput(socket);
}

function tryChargeBudget(socket: Readable, length: number): boolean {
  const cost = Math.max(length, MIN_CHUNK_COST_BYTES);
  const usedBytes = (usedBytesBySocket.get(socket) ?? 0) + cost;
  if (usedBytes > SOCKET_BUDGET_BYTES || totalUsedBytes + cost > TOTAL_BUDGET_BYTES) return false;
  if (usedBytesBySocket.size === 0) setImmediate(resetBudgets);
  usedBytesBySocket.set(socket, usedBytes);
  totalUsedBytes += cost;
  return true;
}

function resetBudgets(): void {
  usedBytesBySocket.clear();
  totalUsedBytes = 0;
}
