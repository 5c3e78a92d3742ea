import type { LookupOptions, RowStore } from "../backend/store.ts";
import { decodePointer, isPointerRow, type ValuePointer } from "../backend/value-pointer.ts";
import type { PointerCache } from "./pointer-cache.ts";

/** The content of a row: its value, a pointer to its record, or undefined if the row does not exist. */
export type FoundRow = Uint8Array | ValuePointer | undefined;

/** Returns the contents of rows in the order of their keys. It asks the row store only for those that are not cached. */
export async function lookUpRows(
  rows: RowStore,
  cache: PointerCache,
  keys: readonly Uint8Array[],
  options?: LookupOptions,
): Promise<readonly FoundRow[]> {
  const cached = keys.map((key) => cache.get(key));
  const missing = keys.filter((_, index) => !cached[index]);
  if (missing.length === 0) return cached;
  const { version } = cache;
  const values = await rows.getMany(missing, options);
  let next = 0;
  return keys.map((key, index) => {
    if (cached[index]) return cached[index];
    const value = values[next++];
    if (!value || !isPointerRow(key, value)) return value;
    const pointer = decodePointer(value);
    cache.addFound(key, pointer, version);
    return pointer;
  });
}

export function isPointer(row: FoundRow): row is ValuePointer {
  return row !== undefined && !(row instanceof Uint8Array);
}
