import type { LevelDown } from "leveldown";
import { messageOf } from "../../lib/base/message-of.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { loadLeveldown } from "./load-leveldown.ts";

/**
 * LevelDB's settings. Compression is off by default, because etcd stores values uncompressed and the quota counts them
 * at that size.
 */
export interface DatabaseOptions {
  readonly cacheSize?: number;
  readonly writeBufferSize?: number;
  readonly maxFileSize?: number;
  readonly blockSize?: number;
  readonly blockRestartInterval?: number;
  readonly maxOpenFiles?: number;
  readonly compression?: boolean;
  readonly createIfMissing?: boolean;
}

/**
 * Opens or creates a LevelDB database through the leveldown binding. LevelDB holds an fcntl lock on its LOCK file until
 * the database is closed or the process exits.
 */
export async function openDatabase(location: string, options: DatabaseOptions): Promise<LevelDown> {
  const leveldown = await loadLeveldown();
  // By default, leveldown converts anything that is not a Buffer to a string, although its native code accepts any byte
  // array.
  const database = Object.assign(leveldown(location), { _serializeKey: identity, _serializeValue: identity });
  await callLeveldown("open", location, (done) => database.open({ ...options }, done));
  return database;
}

function identity(bytes: unknown): unknown {
  return bytes;
}

/** Wraps a leveldown call in a promise. Its error includes the operation and the folder. */
export function callLeveldown<T = unknown>(
  operation: string,
  location: string,
  run: (done: (error: Error | null | undefined, result?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, result) => {
      if (error) reject(new DiskError(operation, location, withErrnoCode(error)));
      else resolve(result as T);
    });
  });
}

/**
 * Checks whether LevelDB has reported a missing or corrupt file. Only its message tells. "Invalid argument" proves
 * nothing: a read beyond the end of a table gives it, but so does a file system that refuses a call.
 */
export function isDamageError(error: unknown): error is DiskError {
  const pattern = /Corruption: |IO error: .*: No such file/;
  return error instanceof DiskError && pattern.test(messageOf(error.cause));
}

/** Maps system error messages to errno codes. LevelDB reports only the message, but callers check the code. */
const ERROR_CODES: readonly (readonly [text: string, code: string])[] = [
  ["No space left on device", "ENOSPC"],
  ["Disk quota exceeded", "EDQUOT"],
  ["Too many open files", "EMFILE"],
  ["Input/output error", "EIO"],
  ["Invalid argument", "EINVAL"],
];

function withErrnoCode(error: Error): Error {
  const code = ERROR_CODES.find(([text]) => error.message.includes(text))?.[1];
  return code === undefined ? error : Object.assign(error, { code });
}
