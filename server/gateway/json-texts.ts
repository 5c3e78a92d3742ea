import type { CallMemory } from "../memory/call-memory.ts";
import { requestWork } from "../scheduling/request-work.ts";
import { JsonValues } from "./json-values.ts";

/** JSON costs up to this much more than the message that it says: base64, names, numbers as text. */
const JSON_OVERHEAD = 4;
/** Pieces from this length on wait for their turn: hundreds of connections may bring megabytes each at once. */
const WAITS_FROM = 4 * 1024;
/** Characters that are looked at in one turn. A WebSocket's message is one piece, however long it is. */
const SLICE_LENGTH = 16 * 1024;
/** What a string takes besides its characters. */
const STRING_BYTES = 64;

/**
 * The JSON values in a text that arrives in pieces. The most that was held at a time stays counted: loops hold on to their last piece
 * and value, and a part of a string keeps all of it. Fault: one of them is too long.
 */
export async function* jsonTexts(
  pieces: AsyncIterable<string>,
  maxMessageBytes: number,
  memory: CallMemory,
): AsyncGenerator<string> {
  const values = new JsonValues(JSON_OVERHEAD * maxMessageBytes);
  let counted = 0;
  let characterBytes = 1;
  for await (const piece of pieces) {
    // One character beyond ASCII may make V8 keep all of a string in two bytes each.
    if (characterBytes === 1 && Buffer.byteLength(piece) > piece.length) characterBytes = 2;
    const held = (values.length + piece.length) * characterBytes + values.parts * STRING_BYTES;
    memory.keep(Math.max(0, held - counted));
    counted = Math.max(held, counted);
    for (let at = 0; at < piece.length; at += SLICE_LENGTH) {
      if (piece.length >= WAITS_FROM) await requestWork.next();
      yield* values.push(piece.slice(at, at + SLICE_LENGTH));
    }
  }
  const rest = values.rest();
  if (rest !== "") yield rest;
}
