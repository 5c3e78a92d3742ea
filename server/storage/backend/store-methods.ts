import type { Store } from "./store.ts";

/** Returns a store's methods as a plain object, so that a wrapper can spread it and override some of them. */
export function storeMethods(store: Store): Store {
  return {
    getMany: (keys, options) => store.getMany(keys, options),
    write: (operations, options) => store.write(operations, options),
    scan: (range, options) => store.scan(range, options),
    compact: (range, onMoved) => store.compact(range, onMoved),
    reclaim: (bytes) => store.reclaim(bytes),
    hasFreeSpace: (bytes) => store.hasFreeSpace(bytes),
    sizeOnDisk: () => store.sizeOnDisk(),
    verify: (range) => store.verify(range),
    findLostFiles: () => store.findLostFiles(),
    hasUncheckedRows: () => store.hasUncheckedRows?.() === true,
    close: () => store.close(),
  };
}
