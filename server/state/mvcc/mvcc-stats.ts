/** Counters of key-value operations since the process started. They persist even if the store is replaced. */
export class MvccStats {
  ranges = 0;
  puts = 0;
  /** Delete operations, whether of one key or of a range. */
  deletes = 0;
  /** Transactions of more than one operation. */
  txns = 0;
  /** The total size of the keys and values that were put. */
  putBytes = 0;
  /** Records that reads found in memory, and records that they fetched from the store. */
  cacheHits = 0;
  cacheMisses = 0;
}
