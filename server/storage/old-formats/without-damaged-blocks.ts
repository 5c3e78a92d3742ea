import { DamageError } from "../../lib/ports/damage-error.ts";
import { POINTER_ROWS_PREFIX } from "../backend/buckets.ts";
import { damageOfRow, overlaps, type DamagedRows } from "../backend/damaged-rows.ts";
import { rowStoreMethods } from "../backend/store-methods.ts";
import type { RowStore } from "../backend/store.ts";

/** Returns a store that refuses the rows of damaged blocks. Rows without checksums would otherwise pass for intact. */
export function withoutDamagedBlocks(rows: RowStore, damaged: readonly DamagedRows[]): RowStore {
  const check = (first: Uint8Array, last: Uint8Array): void => {
    const met = damaged.find((bounds) => overlaps(bounds, { first, last }));
    if (met) throw new DamageError("read", first === last ? damageOfRow(met.damage, first) : met.damage);
  };
  return {
    ...rowStoreMethods(rows),
    async getMany(keys) {
      for (const key of keys) check(key, key);
      return rows.getMany(keys);
    },
    scan(range) {
      const scan = rows.scan(range);
      let position = range.from;
      return {
        async next(...limits) {
          const next = await scan.next(...limits);
          const last = next.at(-1)?.[0] ?? range.to ?? Uint8Array.of(POINTER_ROWS_PREFIX);
          check(position, last);
          position = last;
          return next;
        },
        rewind: (from = range.from) => scan.rewind((position = from)),
        close: () => scan.close(),
      };
    },
  };
}
