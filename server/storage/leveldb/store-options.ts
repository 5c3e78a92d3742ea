import type { DatabaseOptions } from "../leveldown/leveldown-database.ts";

const MIB = 1024 * 1024;

/** LevelDB's settings. */
export const STORE_OPTIONS: DatabaseOptions = {
  // The block cache is small, because the directory and the kernel's page cache already hold the same data.
  cacheSize: 4 * MIB,
  // Up to two write buffers are in memory.
  writeBufferSize: 4 * MIB,
  maxFileSize: 8 * MIB,
  // A full pointer row fills a block, so a lookup reads no other row, and damage to the block costs no other.
  blockSize: 3 * 1024,
  // A lookup scans up to this many rows of a block.
  blockRestartInterval: 4,
  // LevelDB maps this many tables into memory, so they need no descriptors.
  maxOpenFiles: 1000,
  compression: false,
};
