import { INDEX_PAGES_FROM } from "../backend/buckets.ts";
import type { RowStore, StoreOperation } from "../backend/store.ts";
import { byteString, type ByteString } from "../../lib/base/byte-string.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { GroupEditor } from "./group-editor.ts";
import { fingerprint, withChecksum } from "./row-checksum.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { hasDigest, type RowGroups } from "./row-groups.ts";

/** The rows that are examined in one event-loop iteration. */
const SLICE_ROWS = 2000;
/** The number of rows that are looked up in one call. The pages of a saved index are large, so they go one at a time. */
const LOOKUP_ROWS = 256;
const INDEX_PAGES = byteString(INDEX_PAGES_FROM);

export interface BatchContext {
  readonly rows: Pick<RowStore, "getMany">;
  readonly groups: RowGroups;
  readonly nextIteration: () => Promise<void>;
}

/**
 * Returns the operations with checksums and with the changed digests, and the groups after them. A digest needs the row
 * that an operation replaces, which is looked up.
 */
export async function checkedBatch(
  operations: readonly StoreOperation[],
  { rows, groups, nextIteration }: BatchContext,
): Promise<{ readonly batch: readonly StoreOperation[]; readonly groups: RowGroups }> {
  const batch: StoreOperation[] = [];
  const checked = new LargeMap<StoreOperation>();
  for (const [index, operation] of operations.entries()) {
    if (hasDigest(groups, operation.key)) checked.set(byteString(operation.key), operation);
    else batch.push(operation);
    if ((index + 1) % SLICE_ROWS === 0) await nextIteration();
  }
  const editor = new GroupEditor(groups);
  for (const slice of lookupSlices([...checked])) {
    const replaced = await replacedRows(rows, slice);
    for (const [index, [name, { key, value }]] of slice.entries()) {
      const previous = replaced[index];
      if (previous) editor.remove(name, fingerprint(key, previous));
      const row = value && withChecksum(key, value);
      if (row) editor.add(name, fingerprint(key, row));
      batch.push({ key, value: row });
    }
  }
  return { batch, groups: editor.finish(batch) };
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
