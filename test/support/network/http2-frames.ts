import { concatBytes } from "#/server/lib/base/bytes.ts";

/** The connection preface, which a client sends first. */
export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** Frame types. */
export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  window: 8,
  continuation: 9,
} as const;
export const END_STREAM = 1;
export const END_HEADERS = 4;

/** Encodes one frame. */
export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Uint8Array {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return concatBytes([header, payload]);
}

/**
 * Encodes the headers of a gRPC call as literals without indexing, so that neither a table nor Huffman coding is
 * needed.
 */
export function callHeaders(path: string): Uint8Array {
  const headers = [
    [":method", "POST"],
    [":scheme", "http"],
    [":path", path],
    [":authority", "localhost"],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
  ];
  return concatBytes(
    headers.flatMap(([name = "", value = ""]) => [Uint8Array.of(0), stringLiteral(name), stringLiteral(value)]),
  );
}

function stringLiteral(value: string): Uint8Array {
  return concatBytes([Uint8Array.of(value.length), Buffer.from(value)]);
}
