import { createRequire } from "node:module";
import { accelerateCrc32c, type NativeCrc32c } from "../base/crc32c.ts";

/**
 * Makes checksums use the processor's CRC instructions, and returns whether that worked. The binary is an optional
 * package for one platform. Where it is missing, checksums are computed in JavaScript.
 */
export function useNativeCrc32c(): boolean {
  try {
    accelerateCrc32c((createRequire(import.meta.url)("@node-rs/crc32") as { readonly crc32c: NativeCrc32c }).crc32c);
    return true;
  } catch {
    return false;
  }
}
