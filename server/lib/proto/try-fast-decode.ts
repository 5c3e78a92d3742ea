import { WireReader } from "./wire.ts";
import { WireError } from "./wire-error.ts";

/**
 * Decodes bytes with a hand-written reader. Returns undefined if they are malformed or hold something that the reader
 * does not support.
 */
export function tryFastDecode<T>(bytes: Uint8Array, read: (reader: WireReader) => T | undefined): T | undefined {
  try {
    return read(new WireReader(bytes));
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
