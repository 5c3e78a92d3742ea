import type { Index } from "../../../lib/base/ids.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import { DataFolderError, NewerFormatError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { conversionMarkerPath, hasConversionMarker } from "../safeguards/etcd-guard.ts";

const FORMAT_VERSION = 2;
const NOTE =
  "This file keeps etcd out until a conversion has finished. Do not remove it. " +
  'Start Kvorum, or run "etcdutl convert-to-etcd".';

/** The content of the marker file. It holds all that is needed to finish a conversion from its staged files. */
export interface Conversion {
  readonly to: "kvorum" | "etcd";
  /** The compatibility mode of the data, such as "3.6". */
  readonly release: string;
  /** The last entry that the staged data includes. */
  readonly index: Index;
  /** The name that the staged WAL segment gets. */
  readonly segment: string;
}

/** Writes the marker file. The staged files must be durable. */
export function writeConversionMarker(disk: Disk, folder: DataFolder, conversion: Conversion): Promise<void> {
  const text = JSON.stringify({ format: FORMAT_VERSION, note: NOTE, ...conversion });
  return writeDurableFile(disk, conversionMarkerPath(folder), `${text}\n`);
}

/** Returns the conversion that must be finished before the directory is used, if there is one. */
export async function readConversionMarker(disk: Disk, folder: DataFolder): Promise<Conversion | undefined> {
  if (!(await hasConversionMarker(disk, folder))) return undefined;
  const path = conversionMarkerPath(folder);
  const fields = parseObject((await readSmallFile(disk, path)) ?? "");
  const { format, to, release, index, segment } = fields;
  if (typeof format === "number" && format > FORMAT_VERSION) {
    throw new NewerFormatError(
      `${path} has format ${String(format)}, written by a newer release: finish the conversion with that release`,
    );
  }
  const hasTarget = to === "etcd" || to === "kvorum";
  if (hasTarget && typeof release === "string" && typeof index === "number" && typeof segment === "string")
    return { to, release, index, segment };
  throw new DataFolderError(
    `${path} should describe an unfinished conversion, but is damaged: restore a copy of the data directory, or ` +
      "remove the member and add it again with empty directories",
  );
}

/** Removes the marker file durably. */
export async function removeConversionMarker(disk: Disk, folder: DataFolder): Promise<void> {
  await disk.remove(conversionMarkerPath(folder));
  await disk.syncFolder(folder.root);
}

/** Parses a JSON object. Any other text gives an object without fields. */
export function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}
