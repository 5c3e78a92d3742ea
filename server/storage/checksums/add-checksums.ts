import type { StoreOperation, StoreRow } from "../backend/store.ts";
import { must } from "../../lib/base/assert.ts";
import { byteString, bytesOf } from "../../lib/base/byte-string.ts";
import type { GroupEditor } from "./group-editor.ts";
import { fingerprint, withChecksum } from "./row-checksum.ts";
import { groupEnd } from "./row-groups.ts";
import { CheckedScan, type CheckedView } from "./checked-scan.ts";

/** The size of one step of a migration. Writes to the store wait for it, and its rows take one event-loop iteration. */
export const STEP_BYTES = 1024 * 1024;

/**
 * Returns the batch that gives the first unchecked rows their checksums, and puts them into checked groups. No other
 * write may run until that batch is written.
 */
export async function addChecksums(
  view: CheckedView,
  editor: GroupEditor,
  stepRows: number,
): Promise<StoreOperation[]> {
  const { list } = view.groups;
  const position = list.findIndex(({ isChecked }) => !isChecked);
  const { from } = must(list[position], "a migration has rows left");
  const end = groupEnd(list, position);
  const scan = new CheckedScan(view, { from: bytesOf(from), to: bytesOf(end) });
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
  editor.beginGroup(from);
  const batch = rows.map(([key, value]) => {
    const row = withChecksum(key, value);
    editor.append(key, fingerprint(key, row), row.length);
    return { key, value: row };
  });
  if (rest !== end) editor.beginGroup(rest, false);
  return batch;
}
