import { storeMethods } from "./store-methods.ts";
import type { Store, StoreScan } from "./store.ts";

/** A callback that receives the total size of the values in one write, or in one batch of a scan. */
export type StoreMeter = (operation: "write" | "scan", bytes: number) => void;

/** Wraps a store to report the progress of an import or a load. */
export function meteredStore(store: Store, meter: StoreMeter): Store {
  return {
    ...storeMethods(store),
    async write(operations, options) {
      await store.write(operations, options);
      const bytes = operations.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
      meter("write", bytes);
    },
    scan: (range) => meteredScan(store.scan(range), meter),
  };
}

function meteredScan(scan: StoreScan, meter: StoreMeter): StoreScan {
  return {
    async next(...limits) {
      const rows = await scan.next(...limits);
      const bytes = rows.reduce((sum, [, value]) => sum + value.length, 0);
      meter("scan", bytes);
      return rows;
    },
    rewind: (from) => scan.rewind(from),
    close: () => scan.close(),
  };
}
