import type { KeyBounds } from "../backend/damaged-rows.ts";
import type { RowStore, StoreOperation, StoreRow } from "../backend/store.ts";
import { must } from "../base/assert.ts";
import { byteString, bytesOf } from "../base/byte-string.ts";
import type { GroupEditor } from "./group-editor.ts";
import { fingerprint, withChecksum } from "./row-checksum.ts";
import { groupEnd, type RowGroups } from "./row-groups.ts";

/** The size of one step of a migration. Writes to the store wait for it, and its rows take one event-loop iteration. */
export const STEP_BYTES = 1024 * 1024;

/**
 * Returns the batch that gives the first unchecked rows their checksums, and puts them into checked groups. No other
 * write may run until that batch is written.
 */
export async function addChecksums(
  store: Pick<RowStore, "scan">,
  { list }: RowGroups,
  editor: GroupEditor,
  stepRows: number,
  verify: (bounds: KeyBounds) => Promise<void>,
): Promise<StoreOperation[]> {
  const position = list.findIndex(({ isChecked }) => !isChecked);
  const { from } = must(list[position], "a migration has rows left");
  const end = groupEnd(list, position);
  const scan = store.scan({ from: bytesOf(from), to: bytesOf(end) });
  const rows: StoreRow[] = [];
  let isDone = false;
  try {
    for (let bytes = 0; !isDone && bytes < STEP_BYTES && rows.length < stepRows;) {
      const next = await scan.next(STEP_BYTES - bytes, stepRows - rows.length);
      for (const [key, value] of next) bytes += key.length + value.length;
      rows.push(...next);
      isDone = next.length === 0;
    }
  } finally {
    await scan.close();
  }
  const rest = isDone ? end : `${byteString(must(rows.at(-1))[0])}\0`;
  // Damage may have changed the last key, so the bounds cannot rely on it alone.
  const keys = [from, rest, ...rows.map(([key]) => byteString(key))].toSorted();
  await verify({ first: bytesOf(must(keys[0])), last: bytesOf(must(keys.at(-1))) });
  editor.beginGroup(from);
  const batch = rows.map(([key, value]) => {
    const row = withChecksum(key, value);
    editor.append(key, fingerprint(key, row), row.length);
    return { key, value: row };
  });
  if (rest !== end) editor.beginGroup(rest, false);
  return batch;
}
