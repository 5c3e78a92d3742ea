import { createRequire } from "node:module";
import { accelerateCrc32c, type NativeCrc32c } from "../../lib/base/crc32c.ts";

/**
 * Switches checksums to the processor's CRC instructions, and returns whether that worked. The native binary comes in
 * an optional, platform-specific package. If the package is missing, checksums are computed in JavaScript.
 */
export function useNativeCrc32c(): boolean {
  try {
    accelerateCrc32c((createRequire(import.meta.url)("@node-rs/crc32") as { readonly crc32c: NativeCrc32c }).crc32c);
    return true;
  } catch {
    return false;
  }
}
