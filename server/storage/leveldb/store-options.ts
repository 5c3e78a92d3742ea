import { machineMemoryBytes } from "../../lib/system/machine-memory.ts";
import { openFilesMax } from "../../lib/system/process-limits.ts";
import type { DatabaseOptions } from "../leveldown/leveldown-database.ts";

const MIB = 1024 * 1024;

/**
 * The store may use a fifth of the process's open file limit. Half of that is for `HeldFiles`, which keeps files open
 * so that deleting them is fast. The other half is for LevelDB's tables.
 */
export const HELD_FILES_SHARE = 1 / 10;
const TABLE_FILES_SHARE = 1 / 10;

/** LevelDB maps this many tables into memory. They need no descriptor, and their blocks bypass the block cache. */
const MAPPED_TABLES = 1000;
/**
 * The approximate memory for the block index and the filter of each open table beyond `MAPPED_TABLES`. Such a table
 * also needs a descriptor.
 */
const TABLE_BYTES = 64 * 1024;
const TABLE_MEMORY_SHARE = 1 / 32;

/** Returns LevelDB's settings for a process that may use this much memory and this many open files. */
export function storeOptions(memoryBytes = machineMemoryBytes(), openFiles = openFilesMax()): DatabaseOptions {
  const unmappedTables = Math.min((memoryBytes * TABLE_MEMORY_SHARE) / TABLE_BYTES, openFiles * TABLE_FILES_SHARE);
  return {
    // The block cache is small, because the value cache and the kernel's page cache already hold the same data.
    cacheSize: 4 * MIB,
    // Up to two write buffers are in memory.
    writeBufferSize: 4 * MIB,
    maxFileSize: 8 * MIB,
    // A full pointer row fills a block, so a lookup reads no other row, and damage to the block costs no other.
    blockSize: 3 * 1024,
    // A lookup scans up to this many rows of a block.
    blockRestartInterval: 4,
    // Reopening a table costs several times as much as reading a record from it.
    maxOpenFiles: MAPPED_TABLES + Math.floor(unmappedTables),
    compression: false,
  };
}
