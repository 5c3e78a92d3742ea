import { messagePrefix } from "../../../server/grpc/message-reader.ts";

/** A message as it goes over the wire, uncompressed. */
export function framed(message: Uint8Array): Uint8Array {
  return Buffer.concat([messagePrefix(message.length), message]);
}
