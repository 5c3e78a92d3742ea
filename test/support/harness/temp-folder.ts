import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atEnd } from "./lifetime.ts";

/** Creates a temporary folder. It is removed at the end of the test, or of the shared fixture that created it. */
export function tempFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-"));
  atEnd(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
