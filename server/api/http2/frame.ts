/** Frame types (RFC 9113, section 6). */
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

/** Frame flags. Flags of different frame types may share a bit. */
export const Flag = { END_STREAM: 0x1, ACK: 0x1, END_HEADERS: 0x4, PADDED: 0x8, PRIORITY: 0x20 } as const;

/** The connection preface, which a client sends first. */
export const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** The size of the header that starts every frame. */
export const FRAME_HEADER_BYTES = 9;
/**
 * The largest frame payload in either direction. Every implementation accepts this size, and larger frames would delay
 * other streams.
 */
export const MAX_FRAME_BYTES = 16_384;
/** The initial size of every flow-control window. */
export const DEFAULT_WINDOW_BYTES = 65_535;
/** The maximum size of a flow-control window. */
export const MAX_WINDOW_BYTES = 2 ** 31 - 1;

/** Reads a big-endian 32-bit number without its highest bit, which is reserved in stream IDs and window increments. */
export function readUint31(bytes: Uint8Array, offset: number): number {
  return (
    (((bytes[offset] ?? 0) & 0x7f) << 24) |
    ((bytes[offset + 1] ?? 0) << 16) |
    ((bytes[offset + 2] ?? 0) << 8) |
    (bytes[offset + 3] ?? 0)
  );
}
