import type { CallMemory } from "../base/call-memory.ts";
import { roomInTurn } from "../rpc/room-in-turn.ts";
import { JsonValues } from "./json-values.ts";

/** JSON costs up to this much more than the message that it says: base64, names, numbers as text. */
const JSON_OVERHEAD = 4;
/** Pieces from this length on wait for their turn: hundreds of connections may bring megabytes each at once. */
const WAITS_FROM = 4 * 1024;

/** The JSON values in a text that arrives in pieces; each counts until the next is there, for loops hold on to it. Fault: one of them is too long. */
export async function* jsonTexts(
  pieces: AsyncIterable<string>,
  maxMessageBytes: number,
  memory: CallMemory,
): AsyncGenerator<string> {
  const values = new JsonValues(JSON_OVERHEAD * maxMessageBytes);
  let heldLength = 0;
  for await (const piece of pieces) {
    const kept = values.length + piece.length;
    memory.keep(piece.length);
    if (piece.length >= WAITS_FROM) await roomInTurn();
    let lastLength: number | undefined;
    for (const text of values.push(piece)) {
      lastLength = text.length;
      yield text;
    }
    if (lastLength !== undefined) {
      memory.keep(lastLength - heldLength);
      heldLength = lastLength;
    }
    memory.keep(values.length - kept);
  }
  const rest = values.rest();
  if (rest !== "") yield rest;
}
