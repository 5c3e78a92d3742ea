import leveldownModule, { type LevelDown } from "leveldown";
import { DiskError } from "../../ports/disk-error.ts";

/**
 * The one place that loads leveldown. It is CommonJS whose typings speak of a default export that Node does
 * not see, hence the cast. Its prebuilt N-API binary needs no install script.
 */
const leveldown = leveldownModule as unknown as (location: string) => LevelDown;

/** LevelDB's own settings. Compression is off by default: etcd stores values as they are, and so quota counts them. */
export interface DatabaseOptions {
  readonly cacheSize?: number;
  readonly writeBufferSize?: number;
  readonly maxFileSize?: number;
  readonly blockSize?: number;
  readonly blockRestartInterval?: number;
  readonly maxOpenFiles?: number;
  readonly compression?: boolean;
}

/**
 * Opens or creates a LevelDB database through the leveldown binding. LevelDB holds an fcntl lock on its LOCK file until
 * the database is closed or the process exits.
 */
export async function openDatabase(location: string, options: DatabaseOptions): Promise<LevelDown> {
  // It would turn whatever is no Buffer into text, while its native part takes any array of bytes.
  const database = Object.assign(leveldown(location), { _serializeKey: identity, _serializeValue: identity });
  await callLeveldown("open", location, (done) => database.open({ ...options }, done));
  return database;
}

function identity(bytes: unknown): unknown {
  return bytes;
}

/** Turns one callback of leveldown into a promise whose error names operation and folder. */
export function callLeveldown<T = unknown>(
  operation: string,
  location: string,
  run: (done: (error: Error | null | undefined, result?: T) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, result) => {
      if (error) reject(new DiskError(operation, location, withCode(error)));
      else resolve(result as T);
    });
  });
}

/** LevelDB passes on the system's words without the short name by which others know what they mean. */
const ERROR_CODES: readonly (readonly [text: string, code: string])[] = [
  ["No space left on device", "ENOSPC"],
  ["Disk quota exceeded", "EDQUOT"],
  ["Too many open files", "EMFILE"],
];

function withCode(error: Error): Error {
  const code = ERROR_CODES.find(([text]) => error.message.includes(text))?.[1];
  return code === undefined ? error : Object.assign(error, { code });
}
