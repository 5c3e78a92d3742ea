import { basename, dirname, join } from "node:path";
import { hexId, type Index } from "../../../lib/base/ids.ts";
import type { Random } from "../../../lib/base/prng.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { MemberIdentity } from "../bootstrap/bootstrap.ts";
import { damagedFolderError, NewerFormatError } from "../data-folder-error.ts";
import type { DataOrigin } from "./data-origin.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { parseIdField } from "../permits/permit.ts";

/** The marker file that ties a store to its WAL. Both folders have one. etcd's tools and LevelDB ignore it. */
const MARKER_FILE = "kvorum.json";
/** The format version that this release writes. A higher one means that a newer release wrote the file. */
const FORMAT_VERSION = 1;

/**
 * Identifies a log. The member and cluster IDs are not enough: they are derived from names and URLs, so a cluster that
 * is bootstrapped again has the same ones.
 */
export interface LogIdentity extends MemberIdentity {
  /** A random ID that is generated when the log is created. The marker file stores it in the field `log`. */
  readonly logId: bigint;
  /**
   * Identifies the data that the log began with, which is either an empty store or a restored snapshot. Undefined if
   * the member joined a running cluster, or if an earlier release created the log.
   */
  readonly origin?: DataOrigin | undefined;
}

/** Identifies the log that a store belongs to. */
export interface StoreIdentity extends LogIdentity {
  /**
   * The store's applied index when it was created: the index of a snapshot, or 0. The name matches the field in the
   * marker file.
   */
  readonly bornAt: Index;
  /** The location of the WAL at the member's last start. The error for a missing WAL names it. */
  readonly walFolder: string;
}

/** Returns the WAL's last location if --wal-dir had put it outside a data directory. */
export function separateWalFolder(identity: StoreIdentity | undefined): string | undefined {
  if (!identity) return undefined;
  return basename(dirname(identity.walFolder)) === "member" ? undefined : identity.walFolder;
}

/** Creates the identity of a new log. */
export function newLogIdentity(
  { selfId, clusterId }: MemberIdentity,
  random: Random,
  origin?: DataOrigin,
): LogIdentity {
  const [high, low] = [random.below(2 ** 32), random.below(2 ** 32)];
  return { selfId, clusterId, logId: (BigInt(high) << 32n) | BigInt(low) | 1n, origin };
}

/** Writes the marker file of a WAL. It is durable once the promise resolves. */
export async function writeLogIdentity(disk: Disk, folder: string, identity: LogIdentity): Promise<void> {
  await writeDurableFile(disk, join(folder, MARKER_FILE), formatMarkerFile(identity, {}));
}

/** Writes the marker file of a store. It is durable once the promise resolves. */
export async function writeStoreIdentity(disk: Disk, folder: string, identity: StoreIdentity): Promise<void> {
  const { bornAt, walFolder } = identity;
  await writeDurableFile(disk, join(folder, MARKER_FILE), formatMarkerFile(identity, { bornAt, walFolder }));
}

/** Checks whether a WAL has a marker file, without reading it. */
export function hasLogIdentity(disk: Disk, folder: string): Promise<boolean> {
  return disk.exists(join(folder, MARKER_FILE));
}

/** Reads the marker file of a WAL. Returns undefined if there is none, as with a WAL from an earlier release. */
export async function readLogIdentity(disk: Disk, folder: string): Promise<LogIdentity | undefined> {
  return readMarkerFile(disk, folder, parseLogIdentity);
}

/** Reads the marker file of a store. Returns undefined if there is none, as with a store from an earlier release. */
export async function readStoreIdentity(disk: Disk, folder: string): Promise<StoreIdentity | undefined> {
  return readMarkerFile(disk, folder, (fields) => {
    const { bornAt, walFolder } = fields;
    if (typeof bornAt !== "number" || typeof walFolder !== "string") throw new SyntaxError("not a store marker file");
    return { ...parseLogIdentity(fields), bornAt, walFolder };
  });
}

type Fields = Readonly<Record<string, unknown>>;

async function readMarkerFile<T>(disk: Disk, folder: string, parse: (fields: Fields) => T): Promise<T | undefined> {
  const path = join(folder, MARKER_FILE);
  const content = await readSmallFile(disk, path);
  if (content === undefined) return undefined;
  try {
    return parse(parseFields(content));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const reason = error.message;
    throw damagedFolderError(`${path} cannot be used: ${reason}; ${REPAIR_ADVICE}`, { file: path, reason });
  }
}

/**
 * The remedy for a damaged marker file. Without marker files, the WAL and the store are matched by their log positions,
 * like those of an earlier release.
 */
const REPAIR_ADVICE =
  `if you are sure that the WAL and the store belong together, remove ${MARKER_FILE} from both, and the ` +
  "next start re-creates it";

function parseFields(content: string): Fields {
  const fields: unknown = JSON.parse(content);
  if (typeof fields !== "object" || fields === null) throw new SyntaxError("not a JSON object");
  const { format } = fields as Fields;
  if (typeof format !== "number") throw new SyntaxError("the format field is missing or invalid");
  if (format > FORMAT_VERSION) {
    throw new NewerFormatError(
      `${MARKER_FILE} has format ${String(format)}, written by a newer release: start the newer release again`,
    );
  }
  return fields as Fields;
}

function parseLogIdentity(fields: Fields): LogIdentity {
  const { origin } = fields;
  if (origin !== undefined && typeof origin !== "string") throw new SyntaxError("the origin field is not a string");
  return {
    origin,
    selfId: parseIdField(fields, "memberId"),
    clusterId: parseIdField(fields, "clusterId"),
    logId: parseIdField(fields, "log"),
  };
}

function formatMarkerFile({ selfId, clusterId, logId, origin }: LogIdentity, extraFields: Fields): string {
  const ids = { memberId: hexId(selfId), clusterId: hexId(clusterId), log: hexId(logId), origin };
  return `${JSON.stringify({ format: FORMAT_VERSION, ...ids, ...extraFields })}\n`;
}
