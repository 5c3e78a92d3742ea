import type { RowStore, Store } from "./store.ts";

/** Returns a store's methods as a plain object, so that a wrapper can spread it and override some of them. */
export function storeMethods(store: Store): Store {
  return {
    ...rowStoreMethods(store),
    pointers: (...range) => store.pointers(...range),
    reclaim: (bytes) => store.reclaim(bytes),
  };
}

/** Like `storeMethods`, for a row store. */
export function rowStoreMethods(store: RowStore): RowStore {
  return {
    getMany: (keys) => store.getMany(keys),
    write: (operations, options) => store.write(operations, options),
    scan: (range) => store.scan(range),
    compact: (onMoved) => store.compact(onMoved),
    hasFreeSpace: (bytes) => store.hasFreeSpace(bytes),
    sizeOnDisk: () => store.sizeOnDisk(),
    verify: (range) => store.verify(range),
    findLostFiles: () => store.findLostFiles(),
    close: () => store.close(),
  };
}
