/** The kinds of frames (RFC 6455, 5.2). */
export const Opcode = { Continuation: 0, Text: 1, Binary: 2, Close: 8, Ping: 9, Pong: 10 } as const;
export type Opcode = (typeof Opcode)[keyof typeof Opcode];

/** Payloads of control frames are at most this long. */
const MAX_CONTROL_BYTES = 125;
const FIN = 0x80;
const RESERVED = 0x70;
const MASKED = 0x80;
/**
 * The size of the shortest frame header. These two bytes hold the payload length, or indicate the size of the extended
 * length field.
 */
const MIN_FRAME_BYTES = 2;

/** A message from the client. */
export type WebSocketMessage =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "ping"; readonly payload: Buffer }
  | { readonly kind: "close" }
  /** A protocol violation or an oversized message. The connection must be closed. */
  | { readonly kind: "broken" };

interface Frame {
  readonly isFinal: boolean;
  readonly opcode: number;
  readonly payload: Buffer;
  readonly end: number;
}

/**
 * Reassembles WebSocket messages from the bytes that a client sends. The package `ws` cannot replace this: it keeps each
 * fragment's whole input chunk, and does not report what it holds, so a client could evade its memory account.
 */
export class FrameReader {
  readonly #maxMessageBytes: number;
  /** Unparsed input. The chunks are concatenated once the first frame is complete. */
  #chunks: Buffer[] = [];
  #length = 0;
  #neededBytes = MIN_FRAME_BYTES;
  /** The payload received so far for a fragmented message. */
  #fragments: Buffer | undefined;
  #fragmentBytes = 0;

  constructor(maxMessageBytes: number) {
    this.#maxMessageBytes = maxMessageBytes;
  }

  /** The buffered bytes that do not form a complete message yet. */
  get bufferedBytes(): number {
    return this.#length + (this.#fragments ? this.#fragmentBytes : 0);
  }

  *push(bytes: Buffer): Generator<WebSocketMessage> {
    this.#chunks.push(bytes);
    this.#length += bytes.length;
    if (this.#length < this.#neededBytes) return;
    let rest = this.#chunks.length === 1 ? bytes : Buffer.concat(this.#chunks);
    for (;;) {
      const frame = readFrame(rest, this.#maxMessageBytes);
      if (typeof frame === "number") {
        this.#chunks = rest.length === 0 ? [] : [rest];
        this.#length = rest.length;
        this.#neededBytes = frame;
        return;
      }
      if (frame === "broken") {
        yield { kind: "broken" };
        return;
      }
      rest = rest.subarray(frame.end);
      const message = this.#handleFrame(frame);
      if (message) yield message;
      if (message?.kind === "broken") return;
    }
  }

  #handleFrame({ isFinal, opcode, payload }: Frame): WebSocketMessage | undefined {
    switch (opcode) {
      case Opcode.Ping:
        return { kind: "ping", payload };
      case Opcode.Pong:
        return undefined;
      case Opcode.Close:
        return { kind: "close" };
      case Opcode.Text:
      case Opcode.Binary:
        if (this.#fragments) return { kind: "broken" };
        if (isFinal) return { kind: "text", text: payload.toString() };
        this.#fragments = Buffer.alloc(0);
        this.#fragmentBytes = 0;
        break;
      case Opcode.Continuation:
        break;
      default:
        return { kind: "broken" };
    }
    if (!this.#fragments) return { kind: "broken" };
    const length = this.#fragmentBytes + payload.length;
    if (length > this.#maxMessageBytes) return { kind: "broken" };
    // Use one buffer, because a one-byte fragment in its own buffer would take a hundred bytes.
    if (length > this.#fragments.length)
      this.#fragments = Buffer.concat([this.#fragments], length + this.#fragmentBytes);
    this.#fragmentBytes += payload.copy(this.#fragments, this.#fragmentBytes);
    if (!isFinal) return undefined;
    const text = this.#fragments.toString("utf8", 0, length);
    this.#fragments = undefined;
    return { kind: "text", text };
  }
}

/** Encodes a final, unmasked frame, as a server sends it. */
export function encodeFrame(opcode: Opcode, payload: Uint8Array): Buffer {
  const { length } = payload;
  const header = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10);
  header[0] = FIN | opcode;
  if (length < 126) header[1] = length;
  else if (length < 65_536) {
    header[1] = 126;
    header.writeUInt16BE(length, 2);
  } else {
    header[1] = 127;
    header.writeBigUInt64BE(BigInt(length), 2);
  }
  return Buffer.concat([header, payload]);
}

/**
 * Parses the frame at the start of `bytes`. If it is incomplete, returns the total number of bytes needed to continue.
 */
function readFrame(bytes: Buffer, maxBytes: number): Frame | number | "broken" {
  if (bytes.length < 2) return MIN_FRAME_BYTES;
  const [first = 0, second = 0] = bytes;
  const opcode = first & 0x0f;
  const isFinal = (first & FIN) !== 0;
  const shortLength = second & 0x7f;
  const isControl = opcode >= Opcode.Close;
  // Clients must mask their frames. The reserved bits must be zero, because no extension was negotiated.
  if ((second & MASKED) === 0 || (first & RESERVED) !== 0) return "broken";
  if (isControl && (!isFinal || shortLength > MAX_CONTROL_BYTES)) return "broken";
  const lengthBytes = shortLength === 126 ? 2 : shortLength === 127 ? 8 : 0;
  const maskOffset = 2 + lengthBytes;
  if (bytes.length < maskOffset + 4) return maskOffset + 4;
  const length =
    lengthBytes === 0 ? shortLength : lengthBytes === 2 ? bytes.readUInt16BE(2) : Number(bytes.readBigUInt64BE(2));
  if (length > maxBytes) return "broken";
  const start = maskOffset + 4;
  if (bytes.length < start + length) return start + length;
  const payload = unmask(bytes.subarray(start, start + length), bytes.subarray(maskOffset, start));
  return { isFinal, opcode, payload, end: start + length };
}

/** Returns an unmasked copy (RFC 6455, 5.3). It processes four bytes at a time, because a frame can hold megabytes. */
function unmask(masked: Buffer, mask: Buffer): Buffer {
  const payload = Buffer.from(masked);
  const words = new DataView(payload.buffer, payload.byteOffset, payload.length);
  const word = mask.readInt32LE(0);
  let offset = 0;
  for (; offset + 4 <= payload.length; offset += 4) words.setInt32(offset, words.getInt32(offset, true) ^ word, true);
  for (; offset < payload.length; offset++) words.setUint8(offset, words.getUint8(offset) ^ mask.readUint8(offset % 4));
  return payload;
}
