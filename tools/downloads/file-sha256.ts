import { hash } from "node:crypto";
import { readFileSync } from "node:fs";

/** Returns a file's SHA-256 in hexadecimal, as `sha256sum` prints it. */
export function fileSha256(path: string): string {
  return hash("sha256", readFileSync(path));
}
