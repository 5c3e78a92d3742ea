import { readFileSync } from "node:fs";
import { join } from "node:path";

const folder = join(import.meta.dirname, "../golden");

/** Reads a sample recorded from real etcd, which is stored as hexadecimal text under test/support/golden. */
export function goldenHex(path: string): Uint8Array {
  return new Uint8Array(Buffer.from(readFileSync(join(folder, path), "utf8").replace(/\s/g, ""), "hex"));
}

/** Reads a file recorded from real etcd, byte for byte. */
export function goldenFile(path: string): Uint8Array {
  return new Uint8Array(readFileSync(join(folder, path)));
}

/** Returns the path of a recorded file, for code that opens the file itself. */
export function goldenPath(path: string): string {
  return join(folder, path);
}
