import { messagePrefix } from "#/server/api/grpc/message-reader.ts";

/** Adds the gRPC length prefix to an uncompressed message. */
export function framed(message: Uint8Array): Uint8Array {
  return Buffer.concat([messagePrefix(message.length), message]);
}
