import type { CallMemory } from "../memory/call-memory.ts";
import { requestWork } from "../scheduling/request-work.ts";
import { JsonSplitter } from "./json-splitter.ts";

/** JSON costs up to this much more than the message that it says: base64, names, numbers as text. */
const JSON_OVERHEAD = 4;
/** Pieces from this length on wait for their turn: hundreds of connections may bring megabytes each at once. */
const MIN_QUEUED_LENGTH = 4 * 1024;
/** Characters that are looked at in one turn. A WebSocket's message is one piece, however long it is. */
const SLICE_LENGTH = 16 * 1024;
/** What a string takes besides its characters. */
const STRING_OVERHEAD_BYTES = 64;

/**
 * The JSON values in a text that arrives in pieces. The most that was held at a time stays counted: loops hold on to their last piece
 * and value, and a part of a string keeps all of it. Fault: one of them is too long.
 */
export async function* splitJsonStream(
  pieces: AsyncIterable<string>,
  maxMessageBytes: number,
  memory: CallMemory,
): AsyncGenerator<string> {
  const splitter = new JsonSplitter(JSON_OVERHEAD * maxMessageBytes);
  let chargedBytes = 0;
  let characterBytes = 1;
  for await (const piece of pieces) {
    // One character beyond ASCII may make V8 keep all of a string in two bytes each.
    if (characterBytes === 1 && Buffer.byteLength(piece) > piece.length) characterBytes = 2;
    const heldBytes = (splitter.length + piece.length) * characterBytes + splitter.partCount * STRING_OVERHEAD_BYTES;
    memory.keep(Math.max(0, heldBytes - chargedBytes));
    chargedBytes = Math.max(heldBytes, chargedBytes);
    for (let offset = 0; offset < piece.length; offset += SLICE_LENGTH) {
      if (piece.length >= MIN_QUEUED_LENGTH) await requestWork.next();
      yield* splitter.push(piece.slice(offset, offset + SLICE_LENGTH));
    }
  }
  const rest = splitter.rest();
  if (rest !== "") yield rest;
}
