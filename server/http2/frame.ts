/** Kinds of frames (RFC 9113, section 6). */
export const FrameType = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RST_STREAM: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
} as const;

/** Their flags; some share a bit. */
export const Flag = { END_STREAM: 0x1, ACK: 0x1, END_HEADERS: 0x4, PADDED: 0x8, PRIORITY: 0x20 } as const;

/** What a client says first. */
export const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** Every frame begins with so many bytes. */
export const FRAME_HEADER_BYTES = 9;
/** The longest payload of a frame, both ways: everybody takes it, and longer ones would hold up other streams. */
export const MAX_FRAME_BYTES = 16_384;
/** Each window before anybody changes it. */
export const DEFAULT_WINDOW_BYTES = 65_535;
/** No window may grow beyond it. */
export const MAX_WINDOW_BYTES = 2 ** 31 - 1;

/** Reads four bytes as a number without its highest bit, which is reserved wherever a stream or a window is named. */
export function readUint31(bytes: Uint8Array, offset: number): number {
  return (
    (((bytes[offset] ?? 0) & 0x7f) << 24) |
    ((bytes[offset + 1] ?? 0) << 16) |
    ((bytes[offset + 2] ?? 0) << 8) |
    (bytes[offset + 3] ?? 0)
  );
}

/** Writes a number as four bytes. */
export function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}
