import type { CallAccount } from "../../lib/memory/call-account.ts";
import { requestWork } from "../../lib/scheduling/request-work.ts";
import { JsonSplitter } from "./json-splitter.ts";

/**
 * JSON can be up to this many times larger than the protobuf message, because of base64, field names and numbers as
 * text.
 */
const JSON_EXPANSION_FACTOR = 4;
/**
 * Pieces of at least this length wait in the shared work queue before they are scanned, because hundreds of connections
 * may each deliver megabytes at once.
 */
const MIN_QUEUED_LENGTH = 4 * 1024;
/** The characters that are scanned in one time slice. A WebSocket message arrives as one piece, however long it is. */
const SLICE_LENGTH = 16 * 1024;
/** The memory that a string uses in addition to its characters. */
const STRING_OVERHEAD_BYTES = 64;

/**
 * Yields the JSON values in a text that arrives in pieces. Throws if a value is too long or has too many elements.
 *
 * The peak size of the buffered text counts toward the call's memory usage until the call finishes. It is not released
 * earlier, because loops still reference their last piece and value, and a substring keeps its whole parent string in
 * memory.
 */
export async function* splitJsonStream(
  pieces: AsyncIterable<string>,
  maxMessageBytes: number,
  memory: CallAccount,
): AsyncGenerator<string> {
  const splitter = new JsonSplitter(JSON_EXPANSION_FACTOR * maxMessageBytes);
  let chargedBytes = 0;
  let bytesPerCharacter = 1;
  for await (const piece of pieces) {
    // A single non-ASCII character can make V8 store the whole string with two bytes per character.
    if (bytesPerCharacter === 1 && Buffer.byteLength(piece) > piece.length) bytesPerCharacter = 2;
    const bufferedBytes =
      (splitter.length + piece.length) * bytesPerCharacter + splitter.partCount * STRING_OVERHEAD_BYTES;
    memory.charge(Math.max(0, bufferedBytes - chargedBytes));
    chargedBytes = Math.max(bufferedBytes, chargedBytes);
    for (let offset = 0; offset < piece.length; offset += SLICE_LENGTH) {
      if (piece.length >= MIN_QUEUED_LENGTH) await requestWork.next();
      yield* splitter.push(piece.slice(offset, offset + SLICE_LENGTH));
    }
  }
  const rest = splitter.bufferedText();
  if (rest !== "") yield rest;
}
