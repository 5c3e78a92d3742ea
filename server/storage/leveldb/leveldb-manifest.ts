import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { KeyBounds } from "../backend/damaged-rows.ts";
import { concatBytes } from "../../lib/base/bytes.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { nodeDisk } from "../disk/node-disk.ts";
import { collectYoungAfter } from "../../lib/v8/young-collection.ts";
import { KEY_SUFFIX_BYTES, LeveldbCursor } from "./leveldb-cursor.ts";
import { encodeLogRecord, LOG_BLOCK_BYTES, LogInspector } from "./leveldb-log.ts";
import { numberedPath } from "../backend/numbered-files.ts";

/** The tags of the fields in a manifest's records (db/version_edit.cc). */
const Tag = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 } as const;
const LEVELS = 7;

/** A table that belongs to the database. */
export interface TableFile extends KeyBounds {
  readonly path: string;
  readonly number: number;
  readonly level: number;
  readonly sizeBytes: number;
}

/** The files that a LevelDB database consists of. */
export interface Manifest {
  readonly path: string;
  /** The tables in the order of their numbers, which is the order of their creation. */
  readonly tables: readonly TableFile[];
  /** The number of the oldest log whose batches are not in a table yet. */
  readonly logNumber: number;
  /** The encoded fields that no later record has replaced. They hold all that LevelDB takes from the file. */
  readonly fields: readonly Uint8Array[];
}

/** Returns the path of the manifest that the file CURRENT names. Throws a DamageError if either file is missing. */
export async function manifestPath(folder: string): Promise<string> {
  for (let missing: string | undefined; ;) {
    const path = await readCurrent(folder);
    if (await nodeDisk.exists(path)) return path;
    if (path === missing) throw new DamageError("open", { file: path, reason: "the manifest is missing" });
    // A store that reopens its database may have replaced the manifest since the read.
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

/**
 * Reads a database's manifest, without opening the database. The memory that it takes depends on the number of live
 * tables, and not on the file's size. Throws a DamageError if the manifest is damaged.
 */
export async function readManifest(folder: string, path?: string): Promise<Manifest> {
  const file = path ?? (await manifestPath(folder));
  const state = new ManifestState();
  const inspector = new LogInspector();
  try {
    for await (const edits of inspector.read(file)) {
      for (const edit of edits) state.apply(edit);
      collectYoungAfter(LOG_BLOCK_BYTES);
    }
  } catch (error) {
    const isGone = path === undefined && error instanceof DiskError && error.code === "ENOENT";
    if (isGone && (await manifestPath(folder)) !== file) return readManifest(folder);
    throw error;
  }
  const offset = inspector.gapOffset ?? inspector.mismatchOffset;
  if (offset !== undefined)
    throw new DamageError("read", { file, reason: `the file is corrupt at offset ${String(offset)}` });
  const { logNumber } = state;
  if (logNumber === undefined) throw new DamageError("read", { file, reason: "the manifest is incomplete" });
  const tables = Array.from(state.tables.values(), (field) => decodeTable(folder, field));
  const fields = [...state.settings.values(), ...state.compactPointers.values(), ...state.tables.values()];
  return { path: file, tables: tables.toSorted((a, b) => a.number - b.number), logNumber, fields };
}

/** Returns the shortest file from which LevelDB recovers the same state as from this manifest. */
export function encodeManifest({ fields }: Manifest): Uint8Array {
  return encodeLogRecord(concatBytes(fields));
}

/** The fields that remain after some records. They stay encoded, so a rewritten manifest has exactly LevelDB's bytes. */
class ManifestState {
  /** The comparator and the counters, by their tags. */
  readonly settings = new Map<number, Uint8Array>();
  /** The key at which each level's next compaction begins. */
  readonly compactPointers = new Map<number, Uint8Array>();
  /** The tables, by their numbers and levels. */
  readonly tables = new Map<number, Uint8Array>();
  logNumber: number | undefined;

  apply(edit: Uint8Array): void {
    for (const cursor = new LeveldbCursor(edit); !cursor.isDone;) {
      const start = cursor.position;
      const tag = cursor.varint();
      // Every field begins with a varint, which is a length, a level or the field's whole value.
      const value = cursor.varint();
      if (tag === Tag.deletedFile) this.tables.delete(cursor.varint() * LEVELS + value);
      else if (tag === Tag.newFile) {
        const number = cursor.varint();
        cursor.varint();
        cursor.skip();
        cursor.skip();
        // A view would keep a whole block of the file in memory for each table.
        this.tables.set(number * LEVELS + value, edit.slice(start, cursor.position));
      } else if (tag === Tag.compactPointer) {
        cursor.skip();
        this.compactPointers.set(value, edit.subarray(start, cursor.position));
      } else {
        if (tag === Tag.comparator) cursor.skip(value);
        if (tag === Tag.logNumber) this.logNumber = value;
        this.settings.set(tag, edit.subarray(start, cursor.position));
      }
    }
  }
}

function decodeTable(folder: string, field: Uint8Array): TableFile {
  const cursor = new LeveldbCursor(field.subarray(1));
  const readKey = (): Uint8Array => cursor.bytes().subarray(0, -KEY_SUFFIX_BYTES);
  const [level, number, sizeBytes] = [cursor.varint(), cursor.varint(), cursor.varint()];
  return { path: numberedPath(folder, number, ".ldb"), number, level, sizeBytes, first: readKey(), last: readKey() };
}
