import { Pins } from "../../lib/base/pins.ts";
import type { RowStore } from "../backend/store.ts";
import { BatchWriter } from "./batch-writer.ts";
import { FileTable } from "./file-table.ts";
import { PointerDirectory } from "./pointer-directory.ts";
import { recoverValueFiles } from "./recover-value-files.ts";
import type { ValueFileOptions } from "./value-file-options.ts";
import { ValueReader } from "./value-reader.ts";

/** The components of a store with value files. */
export interface StoreComponents {
  readonly options: ValueFileOptions;
  readonly rows: RowStore;
  readonly table: FileTable;
  readonly directory: PointerDirectory;
  readonly writer: BatchWriter;
  readonly reader: ValueReader;
  /** Each lookup holds a pin from before it reads its pointers until it has their records. */
  readonly lookupPins: Pins;
  /** Each open scan holds a pin. */
  readonly scanPins: Pins;
}

/** Loads the file table and the directory, and recovers the value files. */
export async function openComponents(rows: RowStore, options: ValueFileOptions): Promise<StoreComponents> {
  const table = await FileTable.load(rows);
  const directory = await PointerDirectory.load(rows, options);
  const writer = new BatchWriter(rows, table, directory, options);
  await writer.seal(await recoverValueFiles(options, table.files));
  if (options.isLost) await writer.openEarly();
  const reader = new ValueReader(options);
  return { options, rows, table, directory, writer, reader, lookupPins: new Pins(), scanPins: new Pins() };
}
