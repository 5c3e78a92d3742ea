import type { Readable } from "node:stream";
import { Fifo } from "../base/fifo.ts";
import { bufferedInput } from "../ports/buffered-input.ts";
import { requestWork } from "../scheduling/request-work.ts";

/** What a connection may bring into one turn of the event loop without waiting, and what all of them may. */
const FREE_BYTES = 4096;
const ALL_FREE_BYTES = 64 * 1024;
/** What it brings each time that it has waited. */
const SLICE_BYTES = 8192;
/** What a chunk counts for at least: with TLS each byte may be one. */
const CHUNK_BYTES = 256;

const broughtBytes = new Map<Readable, number>();
let allBroughtBytes = 0;

/**
 * Delivers a socket's input in slices, spread over event-loop iterations. Node reads up to 2 MiB from a socket at a
 * time, and an HTTP/1.1 or WebSocket parser cannot stop within a chunk. With six-byte chunks or pings, that takes a
 * second. The pacing sits below the stream, because Node's server resumes a paused stream at will. Call this before any
 * `data` listener is added.
 */
export function paceInput(socket: Readable): void {
  const early = takeUnread(socket);
  const push = socket.push.bind(socket);
  // oxlint-disable-next-line no-underscore-dangle -- the name that streams have for it
  const read = socket._read.bind(socket);
  /** Null is the end of the input. */
  const waiting = new Fifo<{ rest: Uint8Array | null }>();
  let isComing = false;

  const passSlice = (): void => {
    isComing = false;
    const first = waiting.peek();
    if (!first || socket.destroyed) return;
    const { rest } = first;
    if (rest && rest.length > SLICE_BYTES) first.rest = rest.subarray(SLICE_BYTES);
    else waiting.take();
    push(rest && rest.subarray(0, SLICE_BYTES));
  };
  const passSoon = (): void => {
    if (!isComing) void requestWork.next().then(passSlice);
    isComing = true;
  };
  Object.assign(socket, {
    push(chunk: Uint8Array | null): boolean {
      if (waiting.length === 0 && (chunk === null || isFree(socket, chunk.length))) return push(chunk);
      if (waiting.length === 0) passSoon();
      waiting.push({ rest: chunk });
      return false;
    },
    _read(size: number): void {
      if (waiting.length > 0) passSoon();
      else read(size);
    },
  });
  if (early) socket.push(early);
}

/** What was read before, to tell the protocol. After the end of the input nothing can be pushed again, so then it stays. */
function takeUnread(socket: Readable): Uint8Array | null {
  // oxlint-disable-next-line no-underscore-dangle -- `readableEnded` is true only once all has been read
  const { ended } = (socket as Readable & { _readableState: { ended: boolean } })._readableState;
  return ended || socket.readableLength <= FREE_BYTES ? null : bufferedInput(socket);
}

function isFree(socket: Readable, length: number): boolean {
  const cost = Math.max(length, CHUNK_BYTES);
  const brought = (broughtBytes.get(socket) ?? 0) + cost;
  if (brought > FREE_BYTES || allBroughtBytes + cost > ALL_FREE_BYTES) return false;
  if (broughtBytes.size === 0) setImmediate(endTurn);
  broughtBytes.set(socket, brought);
  allBroughtBytes += cost;
  return true;
}

function endTurn(): void {
  broughtBytes.clear();
  allBroughtBytes = 0;
}
