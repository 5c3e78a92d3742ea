import { INDEX_PAGES_FROM, KEY_PREFIX } from "../backend/buckets.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import type { GroupEditor } from "./group-editor.ts";
import { fingerprint, keyChecksum, withChecksum } from "./row-checksum.ts";
import { LargeMap } from "../../lib/base/large-map.ts";

/** The rows and the bytes that get their checksums in one event-loop iteration. */
const SLICE_ROWS = 2000;
const SLICE_BYTES = 4 * 1024 * 1024;
/** The number of rows that are looked up in one call. The pages of a saved index are large, so they go one at a time. */
const LOOKUP_ROWS = 256;
const INDEX_PAGES = byteString(INDEX_PAGES_FROM);

export interface BatchContext {
  readonly rows: Pick<RowStore, "getMany">;
  readonly editor: GroupEditor;
  readonly nextIteration: () => Promise<void>;
}

/**
 * Returns the operations with checksums, and changes the digests to match. Nearly all operations append a record or
 * delete one that is known to exist. For any other, the digest needs the row that it replaces, which is looked up.
 */
export async function checkedBatch(
  operations: readonly StoreOperation[],
  context: BatchContext,
): Promise<StoreOperation[]> {
  const { editor, nextIteration } = context;
  const batch: StoreOperation[] = [];
  const others = new LargeMap<StoreOperation>();
  let areRecordsInOrder = true;
  let [sliceRows, sliceBytes] = [0, 0];
  for (const operation of operations) {
    const { key, value } = operation;
    if (value && key[0] === KEY_PREFIX && areRecordsInOrder && editor.canAppend(key)) {
      const keyCrc = keyChecksum(key);
      const row = withChecksum(key, value, keyCrc);
      editor.append(key, keyCrc, row.length);
      batch.push({ key, value: row });
      sliceBytes += row.length;
    } else if (operation.isStored === true) {
      editor.remove(byteString(key), keyChecksum(key));
      batch.push(operation);
    } else {
      others.set(byteString(key), operation);
      if (operation.endsRecords === true) editor.endRecordsBefore(key);
      areRecordsInOrder &&= key[0] !== KEY_PREFIX;
    }
    if (++sliceRows < SLICE_ROWS && sliceBytes < SLICE_BYTES) continue;
    [sliceRows, sliceBytes] = [0, 0];
    await nextIteration();
  }
  await replaceRows(others, batch, context);
  return batch;
}

async function replaceRows(
  operations: LargeMap<StoreOperation>,
  batch: StoreOperation[],
  { rows, editor }: BatchContext,
): Promise<void> {
  const checked: (readonly [ByteString, StoreOperation])[] = [];
  for (const entry of operations) {
    if (editor.isChecked(entry[0])) checked.push(entry);
    else batch.push(entry[1]);
  }
  for (const slice of lookupSlices(checked)) {
    const replaced = await replacedRows(rows, slice);
    for (const [index, [name, { key, value }]] of slice.entries()) {
      const previous = replaced[index] ?? (editor.mayBeAppended(name) ? findValue(batch, key) : undefined);
      if (previous) editor.remove(name, fingerprint(key, previous));
      const row = value && withChecksum(key, value);
      if (row) editor.add(key, fingerprint(key, row), row.length);
      batch.push({ key, value: row });
    }
  }
}

function* lookupSlices<Entry extends readonly [ByteString, StoreOperation]>(
  entries: readonly Entry[],
): Generator<readonly Entry[]> {
  let from = 0;
  for (const [index, [name]] of entries.entries()) {
    if (index + 1 - from < LOOKUP_ROWS && index + 1 < entries.length && !name.startsWith(INDEX_PAGES)) continue;
    yield entries.slice(from, (from = index + 1));
  }
}

/**
 * Looks up rows without verifying them. If damage hides or changes one, the digest of its group keeps differing from
 * the rows by as much as before. The write can therefore go on, and the damage still shows.
 */
function replacedRows(
  rows: BatchContext["rows"],
  entries: readonly (readonly [ByteString, StoreOperation])[],
): Promise<readonly (Uint8Array | undefined)[]> {
  return rows.getMany(entries.map(([, { key }]) => key)).catch(async (error: unknown) => {
    if (!(error instanceof DamageError)) throw error;
    if (entries.length === 1) return [undefined];
    return (await Promise.all(entries.map((entry) => replacedRows(rows, [entry])))).flat();
  });
}

function findValue(operations: readonly StoreOperation[], key: Uint8Array): Uint8Array | undefined {
  return operations.find((operation) => equalBytes(operation.key, key))?.value;
}
