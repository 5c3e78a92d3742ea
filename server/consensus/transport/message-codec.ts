import { assert } from "../../lib/base/assert.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import { NO_NODE, type Index, type NodeId, type Term } from "../../lib/base/ids.ts";
import { Slab } from "../../lib/base/slab.ts";
import {
  decodeEntry,
  decodeMessage,
  entrySize,
  messageSize,
  writeEntry,
  writeMessage,
} from "../../lib/proto/raft-codec.ts";
import { type Entry, type Message, MessageType } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import { WireWriter } from "../../lib/proto/wire.ts";
import { makeMessage } from "../raft/make-message.ts";

/**
 * The framing of etcd's two peer streams. A `message` frame is a length and a raftpb.Message. A `msgappv2` frame omits
 * the fields of an append that both ends can predict. Lengths and counts are 8 bytes, big endian. Chunk boundaries have
 * no meaning, so a decoder accepts chunks of any size.
 */

/** The largest accepted frame, as in etcd's message decoder. A larger one closes the stream. */
export const MAX_FRAME_BYTES = 512 * 1024 * 1024;

/** The kinds of msgappv2 frames, which their first byte identifies. */
const LINK_HEARTBEAT = 0;
const APPEND_ENTRIES = 1;
const WHOLE_MESSAGE = 2;

/**
 * Frames are allocated from a shared buffer, because a separate allocation would cost more than encoding a small frame.
 */
const frameSlab = new Slab();

/** The frame that keeps an idle msgappv2 stream alive. */
export const MSGAPP_LINK_HEARTBEAT: Uint8Array = Uint8Array.of(LINK_HEARTBEAT);

/**
 * Encodes the frame that keeps an idle message stream alive. Its `commit` field, which etcd ignores here, carries the
 * sender's applied index.
 */
export function encodeLinkHeartbeat(applied: Index): Uint8Array {
  return encodeMessageFrame(makeMessage({ type: MessageType.Heartbeat, to: NO_NODE, commit: applied }));
}

/** Checks for a link heartbeat, which has no sender or recipient and is not passed to Raft. */
export function isLinkHeartbeat({ type, from, to }: Message): boolean {
  return type === MessageType.Heartbeat && from === NO_NODE && to === NO_NODE;
}

/** Encodes one frame of the message stream. The body of a snapshot transfer also starts with such a frame. */
export function encodeMessageFrame(message: Message): Uint8Array {
  const size = messageSize(message);
  const frame = frameWriter(8 + size);
  writeLength(frame, size);
  writeMessage(frame, message);
  return frame.buffer;
}

/**
 * Caches encoded entries, so that entries are encoded only once when they are sent to several followers in one
 * event-loop iteration. Entries are compared by object identity, because the log returns the same objects for every
 * follower.
 */
export class EncodedEntries {
  readonly #byLastEntry = new Map<Entry, { readonly first: Entry | undefined; readonly bytes: Uint8Array }>();

  /** Returns the frame for these entries, without the trailing commit index. */
  encode(entries: readonly Entry[]): Uint8Array {
    const [first] = entries;
    const last = entries.at(-1);
    const cached = last && this.#byLastEntry.get(last);
    if (cached && cached.first === first) return cached.bytes;
    const bytes = encodeEntries(entries);
    if (last) this.#byLastEntry.set(last, { first, bytes });
    return bytes;
  }
}

function encodeEntries(entries: readonly Entry[]): Uint8Array {
  let size = 1 + 8;
  for (const entry of entries) size += 8 + entrySize(entry);
  const frame = frameWriter(size);
  frame.byte(APPEND_ENTRIES);
  writeLength(frame, entries.length);
  for (const entry of entries) {
    writeLength(frame, entrySize(entry));
    writeEntry(frame, entry);
  }
  return frame.buffer;
}

/**
 * Encodes one msgappv2 stream. Each connection needs a new encoder, because both ends start from term and index zero.
 */
export class MsgAppEncoder {
  #term: Term = 0;
  #index: Index = 0;

  /** Returns the frame in parts. Do not modify them, because some may be shared with other streams. */
  encode(message: Message, entryCache: EncodedEntries): readonly Uint8Array[] {
    if (message.type === MessageType.Announce) return [this.#encodeWholeMessage(message)];
    assert(message.type === MessageType.App, "the msgappv2 stream carries appends only, and their announcements");
    const { index, logTerm, term, entries, commit } = message;
    const isPredictable = index === this.#index && logTerm === this.#term && logTerm === term;
    if (!isPredictable) return [this.#encodeWholeMessage(message)];
    this.#index += entries.length;
    const end = frameWriter(8);
    writeLength(end, commit);
    return [entryCache.encode(entries), end.buffer];
  }

  #encodeWholeMessage(message: Message): Uint8Array {
    const size = messageSize(message);
    const frame = frameWriter(1 + 8 + size);
    frame.byte(WHOLE_MESSAGE);
    writeLength(frame, size);
    writeMessage(frame, message);
    // An announcement leaves the next append predictable.
    if (message.type === MessageType.Announce) return frame.buffer;
    this.#term = message.term;
    this.#index = message.entries.at(-1)?.index ?? message.index;
    return frame.buffer;
  }
}

/**
 * The result of reading a frame. A complete frame has an end offset and may have a message. For an incomplete frame,
 * `needed` is the minimum size of the frame in bytes.
 */
type FrameResult =
  | { readonly end: number; readonly message: Message | undefined }
  | { readonly end: undefined; readonly needed: number };

/** Buffers chunks until they contain complete frames. */
class FrameBuffer {
  #chunks: Uint8Array[] = [];
  #length = 0;
  #neededBytes = 1;

  /** Adds a chunk and returns the messages that are now complete. They may hold views of the chunks. */
  push(chunk: Uint8Array, read: (buffer: Uint8Array, start: number) => FrameResult): Message[] {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    const messages: Message[] = [];
    if (this.#length < this.#neededBytes) return messages;
    const buffer = this.#chunks.length === 1 ? chunk : concatBytes(this.#chunks);
    let position = 0;
    this.#neededBytes = 1;
    while (position < buffer.length) {
      const result = read(buffer, position);
      if (result.end === undefined) {
        if (result.needed > MAX_FRAME_BYTES) throw new WireError(`a frame exceeds ${MAX_FRAME_BYTES} bytes`);
        this.#neededBytes = result.needed;
        break;
      }
      if (result.message !== undefined) messages.push(result.message);
      position = result.end;
    }
    this.#length = buffer.length - position;
    this.#chunks = this.#length === 0 ? [] : [buffer.subarray(position)];
    return messages;
  }
}

/**
 * Decodes one message stream, and skips link heartbeats that carry no applied index. After a WireError, the caller must
 * close the connection.
 */
export class MessageDecoder {
  readonly #frameBuffer = new FrameBuffer();

  push(chunk: Uint8Array): Message[] {
    return this.#frameBuffer.push(chunk, readMessageFrame);
  }
}

function readMessageFrame(buffer: Uint8Array, start: number): FrameResult {
  const body = readBody(buffer, start, start);
  if (typeof body === "number") return { end: undefined, needed: body };
  const message = decodeMessage(body);
  return {
    end: start + 8 + body.length,
    message: isLinkHeartbeat(message) && message.commit === 0 ? undefined : message,
  };
}

/**
 * Decodes one msgappv2 stream. Each connection needs a new decoder. After a WireError, the caller must close the
 * connection.
 */
export class MsgAppDecoder {
  readonly #frameBuffer = new FrameBuffer();
  readonly #local: NodeId;
  readonly #remote: NodeId;
  #term: Term = 0;
  #index: Index = 0;

  constructor(ends: { readonly local: NodeId; readonly remote: NodeId }) {
    this.#local = ends.local;
    this.#remote = ends.remote;
  }

  push(chunk: Uint8Array): Message[] {
    return this.#frameBuffer.push(chunk, (buffer, start) => this.#read(buffer, start));
  }

  #read(buffer: Uint8Array, start: number): FrameResult {
    const kind: number = buffer[start] ?? LINK_HEARTBEAT;
    switch (kind) {
      case LINK_HEARTBEAT:
        return { end: start + 1, message: undefined };
      case APPEND_ENTRIES:
        return this.#readEntries(buffer, start);
      case WHOLE_MESSAGE:
        return this.#readWholeMessage(buffer, start);
      default:
        throw new WireError(`unknown frame kind ${kind} in a msgappv2 stream`);
    }
  }

  #readEntries(buffer: Uint8Array, start: number): FrameResult {
    let position = start + 1;
    const count = readLength(buffer, position);
    if (count === undefined) return { end: undefined, needed: position + 8 - start };
    position += 8;
    const entries: Entry[] = [];
    while (entries.length < count) {
      const body = readBody(buffer, start, position);
      if (typeof body === "number") return { end: undefined, needed: body };
      entries.push(decodeEntry(body));
      position += 8 + body.length;
    }
    const commit = readLength(buffer, position);
    if (commit === undefined) return { end: undefined, needed: position + 8 - start };
    const message = this.#reconstructAppend(entries, commit);
    this.#index += count;
    return { end: position + 8, message };
  }

  /** Reconstructs an append from its entries and commit index. The other fields follow from the stream's state. */
  #reconstructAppend(entries: readonly Entry[], commit: Index): Message {
    return {
      type: MessageType.App,
      to: this.#local,
      from: this.#remote,
      term: this.#term,
      logTerm: this.#term,
      index: this.#index,
      entries,
      commit,
      snapshot: undefined,
      reject: false,
      rejectHint: 0,
      context: undefined,
      vote: 0n,
      responses: [],
    };
  }

  #readWholeMessage(buffer: Uint8Array, start: number): FrameResult {
    const body = readBody(buffer, start, start + 1);
    if (typeof body === "number") return { end: undefined, needed: body };
    const message = decodeMessage(body);
    if (message.type !== MessageType.Announce) {
      this.#term = message.term;
      this.#index = message.entries.at(-1)?.index ?? message.index;
    }
    return { end: start + 9 + body.length, message };
  }
}

function frameWriter(size: number): WireWriter {
  return new WireWriter(frameSlab.take(size));
}

function writeLength(writer: WireWriter, value: number): void {
  const high = Math.floor(value / 0x100000000);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte(high >>> shift);
  for (let shift = 24; shift >= 0; shift -= 8) writer.byte(value >>> shift);
}

function readLength(buffer: Uint8Array, position: number): number | undefined {
  if (buffer.length - position < 8) return undefined;
  let value = 0;
  for (let offset = position; offset < position + 8; offset++) value = value * 256 + (buffer[offset] ?? 0);
  if (!Number.isSafeInteger(value)) throw new WireError("a length exceeds 2^53");
  return value;
}

/**
 * Returns the length-prefixed bytes at `position`. If they are incomplete, it returns the minimum size of the frame
 * that begins at `start`.
 */
function readBody(buffer: Uint8Array, start: number, position: number): Uint8Array | number {
  const length = readLength(buffer, position);
  if (length === undefined) return position + 8 - start;
  const from = position + 8;
  if (length > buffer.length - from) return from + length - start;
  return new Uint8Array(buffer.buffer, buffer.byteOffset + from, length);
}
