import { must } from "../../lib/base/assert.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { DamageError } from "../../lib/ports/damage-error.ts";
import { DiskError } from "../../lib/ports/disk-error.ts";
import { POINTER_BYTES, Pointers } from "../backend/pointers.ts";
import type { RecordId } from "../backend/revision.ts";
import { VERIFY_STEP_BYTES, type VerifyRange, type VerifyStep } from "../backend/verification.ts";
import { findPointerRow, type PointerRow } from "./pointer-row.ts";
import type { StoreComponents } from "./store-components.ts";
import { SCAN_GAP_BYTES } from "./value-reader.ts";

/**
 * Verifies the pointer rows and their records, in the order of the revisions. Value files hold no checksums, so only the
 * rows can tell what is in them. Each step looks its row up again, because a long scan would delay garbage collection.
 */
export async function* verifyRecords(
  components: StoreComponents,
  { from, lastRevision }: VerifyRange,
): AsyncGenerator<VerifyStep> {
  if (from?.part === "wal") return;
  const { directory, lookupPins } = components;
  for (let next: RecordId = { main: from?.part === "records" ? from.at : 0, sub: 0 }; next.main <= lastRevision;) {
    const row = directory.rows[findPointerRow(directory.rows, next)];
    if (!row) return;
    const { last, bytes, damage } = await verifyRow(components, row, next, lastRevision).finally(lookupPins.pin());
    yield { position: { part: "records", at: Math.min(last.main, lastRevision) }, bytes, damage };
    next = { main: last.main, sub: last.sub + 1 };
  }
}

/** Verifies a row, and as many of its records as fit into one step. */
async function verifyRow(
  { directory, reader }: StoreComponents,
  row: PointerRow,
  from: RecordId,
  lastRevision: Revision,
): Promise<Omit<VerifyStep, "position"> & { readonly last: RecordId }> {
  const content = must((await directory.read([row], { isVerification: true }))[0]);
  let bytes = row.count * POINTER_BYTES;
  if (content instanceof DamageError) return { last: row.last, bytes, damage: [content.damage] };
  if (content instanceof DiskError) throw content;
  const step = new Pointers(content.count);
  const end = content.lowerBound({ main: lastRevision + 1, sub: 0 });
  let index = content.lowerBound(from);
  for (; index < end && bytes < VERIFY_STEP_BYTES; index++) {
    step.pushFrom(content, index);
    bytes += content.length(index);
  }
  const { damage } = await reader.inspect(step, SCAN_GAP_BYTES);
  return { last: index < end ? content.revision(index - 1) : row.last, bytes, damage: [...damage.values()] };
}
