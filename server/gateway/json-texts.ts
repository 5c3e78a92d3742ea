import type { CallMemory } from "../base/call-memory.ts";
import { roomInTurn } from "../rpc/room-in-turn.ts";
import { JsonValues } from "./json-values.ts";

/** JSON costs up to this much more than the message that it says: base64, names, numbers as text. */
const JSON_OVERHEAD = 4;
/** Pieces from this length on wait for their turn: hundreds of connections may bring megabytes each at once. */
const WAITS_FROM = 4 * 1024;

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
  for await (const piece of pieces) {
    const more = Math.max(0, values.length + piece.length - counted);
    counted += more;
    memory.keep(more);
    if (piece.length >= WAITS_FROM) await roomInTurn();
    yield* values.push(piece);
  }
  const rest = values.rest();
  if (rest !== "") yield rest;
}
