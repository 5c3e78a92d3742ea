import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { KeyBounds } from "../../backend/damaged-rows.ts";
import { DamageError } from "../../ports/damage-error.ts";
import { DiskError } from "../../ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { KEY_SUFFIX_BYTES, LeveldbCursor } from "./leveldb-cursor.ts";
import { LogInspector } from "./leveldb-log.ts";

/** The tags of the fields in a manifest's records (db/version_edit.cc). */
const Tag = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 } as const;

/** A table that belongs to the database. */
export interface TableFile extends KeyBounds {
  readonly path: string;
  readonly number: number;
  readonly level: number;
  readonly sizeBytes: number;
}

/** The files that a LevelDB database consists of. */
export interface Manifest {
  /** The tables in the order of their numbers, which is the order of their creation. */
  readonly tables: readonly TableFile[];
  /** The number of the oldest log whose batches are not in a table yet. */
  readonly logNumber: number;
}

/** Returns the path of a table or a log. */
export function numberedPath(folder: string, number: number, suffix: ".ldb" | ".log"): string {
  return join(folder, `${String(number).padStart(6, "0")}${suffix}`);
}

/** Returns the numbers of the tables or the logs among some file names, in ascending order. */
export function fileNumbers(names: readonly string[], suffix: ".ldb" | ".log"): readonly number[] {
  const numbers = names.filter((name) => name.endsWith(suffix)).map((name) => Number(name.slice(0, -suffix.length)));
  return numbers.filter(Number.isInteger).toSorted((a, b) => a - b);
}

/** Returns the path of the manifest that the file CURRENT names. Throws a DamageError if either file is missing. */
export async function manifestPath(folder: string): Promise<string> {
  for (let missing: string | undefined; ;) {
    const path = await readCurrent(folder);
    if (await nodeDisk.exists(path)) return path;
    if (path === missing) throw new DamageError("open", { file: path, reason: "the manifest is missing" });
    // A store that reopens its database, as it does on a full disk, may have replaced the manifest since the read.
    missing = path;
  }
}

async function readCurrent(folder: string): Promise<string> {
  const current = join(folder, "CURRENT");
  if (!(await nodeDisk.exists(current)))
    throw new DamageError("open", { file: current, reason: "the CURRENT file is missing" });
  const content = await readFile(current, "latin1").catch((error: unknown) => {
    throw new DiskError("read", current, error);
  });
  const name = /^(MANIFEST-\d+)\n$/.exec(content)?.[1];
  if (name === undefined) throw new DamageError("read", { file: current, reason: "the file names no manifest" });
  return join(folder, name);
}

/** Reads a database's manifest, without opening the database. Throws a DamageError if the manifest is damaged. */
export async function readManifest(folder: string, path?: string): Promise<Manifest> {
  const file = path ?? (await manifestPath(folder));
  const state: ManifestState = { tables: new Map(), logNumber: undefined };
  const inspector = new LogInspector();
  for await (const edits of inspector.read(file)) for (const edit of edits) applyEdit(folder, edit, state);
  const offset = inspector.gapOffset ?? inspector.mismatchOffset;
  if (offset !== undefined)
    throw new DamageError("read", { file, reason: `the file is corrupt at offset ${String(offset)}` });
  const { tables, logNumber } = state;
  if (logNumber === undefined) throw new DamageError("read", { file, reason: "the manifest is incomplete" });
  return { tables: [...tables.values()].toSorted((a, b) => a.number - b.number), logNumber };
}

interface ManifestState {
  readonly tables: Map<number, TableFile>;
  logNumber: number | undefined;
}

/** Applies one record. A record that moves a table to another level lists the deletion first. */
function applyEdit(folder: string, edit: Uint8Array, state: ManifestState): void {
  const cursor = new LeveldbCursor(edit);
  const readKey = (): Uint8Array => new Uint8Array(cursor.bytes().subarray(0, -KEY_SUFFIX_BYTES));
  while (!cursor.isDone) {
    const tag = cursor.varint();
    // Every field begins with a varint, which is a length, a level or the field's whole value.
    const value = cursor.varint();
    if (tag === Tag.comparator) cursor.bytes(value);
    else if (tag === Tag.logNumber) state.logNumber = value;
    else if (tag === Tag.compactPointer) cursor.bytes();
    else if (tag === Tag.deletedFile) state.tables.delete(cursor.varint());
    else if (tag === Tag.newFile) {
      const [number, sizeBytes] = [cursor.varint(), cursor.varint()];
      const path = numberedPath(folder, number, ".ldb");
      state.tables.set(number, { path, number, level: value, sizeBytes, first: readKey(), last: readKey() });
    }
  }
}
