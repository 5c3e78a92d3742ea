import { basename, dirname, join } from "node:path";
import { hexId, type Index } from "../../base/ids.ts";
import type { Random } from "../../base/prng.ts";
import type { Disk } from "../../ports/disk.ts";
import type { MemberIdentity } from "../bootstrap/bootstrap.ts";
import { DataFolderError } from "../data-folder.ts";
import type { DataOrigin } from "./data-origin.ts";
import { readSmallFile, writeDurableFile } from "../durable-file.ts";
import { parseHexId } from "../permits/permit.ts";

/** Lies beside the segments of a log and in the folder of a store. etcd's tools and LevelDB pass over it. */
const MARKER_FILE = "kvorum.json";
/** What we write; a higher number means that a newer release wrote it. */
const FORMAT_VERSION = 1;

/**
 * Tells logs apart. Member and cluster do not suffice: both follow from names and URLs, so a cluster that is founded
 * again has the same ones.
 */
export interface LogIdentity extends MemberIdentity {
  /** Random, from the log's first start. */
  readonly logId: bigint;
  /** What the log begins after; undefined for a member that joined, and for one that an earlier release began. */
  readonly origin?: DataOrigin | undefined;
}

/** Which log a store belongs to. */
export interface StoreIdentity extends LogIdentity {
  /** What the store had applied when it was made: a snapshot's index, or 0. */
  readonly bornAt: Index;
  /** Where the log was when the member last started, to say it when it is missing. */
  readonly walFolder: string;
}

/** Where the log last was, if that was outside of a data dir: by --wal-dir. */
export function separateWalFolder(identity: StoreIdentity | undefined): string | undefined {
  if (!identity) return undefined;
  return basename(dirname(identity.walFolder)) === "member" ? undefined : identity.walFolder;
}

/** The mark of a log that begins now. */
export function newLogIdentity(
  { selfId, clusterId }: MemberIdentity,
  random: Random,
  origin?: DataOrigin,
): LogIdentity {
  const [high, low] = [random.below(2 ** 32), random.below(2 ** 32)];
  return { selfId, clusterId, logId: (BigInt(high) << 32n) | BigInt(low) | 1n, origin };
}

/** Durable once it resolves. */
export async function writeLogIdentity(disk: Disk, folder: string, identity: LogIdentity): Promise<void> {
  await writeDurableFile(disk, join(folder, MARKER_FILE), formatMarkerFile(identity, {}));
}

/** Durable once it resolves. */
export async function writeStoreIdentity(disk: Disk, folder: string, identity: StoreIdentity): Promise<void> {
  const { bornAt, walFolder } = identity;
  await writeDurableFile(disk, join(folder, MARKER_FILE), formatMarkerFile(identity, { bornAt, walFolder }));
}

/** Undefined if a release that knew no marks made the log. */
export async function readLogIdentity(disk: Disk, folder: string): Promise<LogIdentity | undefined> {
  return readMarkerFile(disk, folder, parseLogIdentity);
}

/** Undefined if a release that knew no marks made the store. */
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
    if (error instanceof SyntaxError)
      throw new DataFolderError(`${path} cannot be used: ${error.message}; ${REPAIR_ADVICE}`);
    throw error;
  }
}

/** Log and store are then compared by their positions, as an earlier release's. */
const REPAIR_ADVICE =
  `if you are sure that the WAL and the store belong together, remove ${MARKER_FILE} from both, and the ` +
  "next start re-creates it";

function parseFields(content: string): Fields {
  const fields: unknown = JSON.parse(content);
  if (typeof fields !== "object" || fields === null) throw new SyntaxError("not a JSON object");
  const { format } = fields as Fields;
  if (typeof format !== "number") throw new SyntaxError("the format field is missing or invalid");
  if (format > FORMAT_VERSION) {
    throw new DataFolderError(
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
    selfId: parseHexId(fields, "memberId"),
    clusterId: parseHexId(fields, "clusterId"),
    logId: parseHexId(fields, "log"),
  };
}

function formatMarkerFile({ selfId, clusterId, logId, origin }: LogIdentity, extraFields: Fields): string {
  const ids = { memberId: hexId(selfId), clusterId: hexId(clusterId), log: hexId(logId), origin };
  return `${JSON.stringify({ format: FORMAT_VERSION, ...ids, ...extraFields })}\n`;
}
