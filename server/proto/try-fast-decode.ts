import { WireReader } from "./wire.ts";
import { WireError } from "./wire-error.ts";

/** What a hand-written reader makes of the bytes; undefined: they hold something out of the ordinary, or are no such message. */
export function tryFastDecode<T>(bytes: Uint8Array, read: (reader: WireReader) => T | undefined): T | undefined {
  try {
    return read(new WireReader(bytes));
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
