import * as fs from "node:fs/promises";
import * as path from "node:path";
import { messageOf } from "../../base/message-of.ts";
import { DAMAGE_ADVICE, DiskError } from "../../ports/disk-error.ts";
import { LOG_BLOCK_BYTES, LogInspector } from "./leveldb-log.ts";

/** Matches LevelDB's error messages for missing or corrupt files. */
const DAMAGE_PATTERN = /Corruption: |IO error: .*: (No such file|Invalid argument)/;

/**
 * Checks a store's files before LevelDB opens them, and rejects two kinds of damage that LevelDB would not report. If a
 * log is corrupt in the middle, LevelDB would open it anyway. If the CURRENT file is missing, LevelDB would create a
 * new database over the old one.
 */
export async function checkStoreFiles(folder: string): Promise<void> {
  const names: readonly string[] = await fs.readdir(folder).catch(() => []);
  if (!names.includes("CURRENT") && names.some((name) => /^\d+\.(ldb|log|val)$/.test(name))) {
    throw new DiskError("open", folder, new Error(`the CURRENT file is missing: ${DAMAGE_ADVICE}`));
  }
  for (const name of names.filter((fileName) => fileName.endsWith(".log"))) {
    const file = path.join(folder, name);
    const gapOffset = await findCorruptionOffset(file).catch((error: unknown) => {
      throw new DiskError("read", file, error);
    });
    if (gapOffset === undefined) continue;
    throw new DiskError(
      "open",
      file,
      new Error(`the file is corrupt at offset ${String(gapOffset)}: ${DAMAGE_ADVICE}`),
    );
  }
}

/** Adds recovery advice to an error from opening the store if the error indicates damaged files. */
export function withRecoveryAdvice(error: unknown, folder: string): unknown {
  const cause = error instanceof DiskError ? error.cause : undefined;
  if (!DAMAGE_PATTERN.test(messageOf(cause))) return error;
  return new DiskError("open", folder, new Error(`${messageOf(cause)}: ${DAMAGE_ADVICE}`, { cause }));
}

/** Returns the offset of corruption in the middle of a LevelDB log file, or undefined if the log is safe to read. */
async function findCorruptionOffset(file: string): Promise<number | undefined> {
  const handle = await fs.open(file);
  try {
    const inspector = new LogInspector();
    const block = Buffer.alloc(LOG_BLOCK_BYTES);
    for (;;) {
      const { bytesRead } = await handle.read(block, 0, LOG_BLOCK_BYTES);
      inspector.addBlock(block.subarray(0, bytesRead));
      if (bytesRead < LOG_BLOCK_BYTES || inspector.gapOffset !== undefined) return inspector.gapOffset;
    }
  } finally {
    await handle.close();
  }
}
