import { freeBytes } from "../../storage/disk/free-space.ts";
import type { Node } from "../../member/assembly/node.ts";

/**
 * The memory and disk usage that the operator needs for automatic maintenance, in addition to etcd's Status response.
 */
export interface SpaceReport {
  readonly keys: number;
  /** The number of old revisions and tombstones that a compaction would remove. */
  readonly oldRevisions: number;
  readonly indexBytes: number;
  readonly indexLimitBytes: number;
  /** Whether the key index's memory limit has raised the NOSPACE alarm, or would raise it at the next write. */
  readonly isMemoryFull: boolean;
  readonly isDefragmenting: boolean;
  /** Whether the last defragmentation failed, and did so less than ten minutes ago. */
  readonly hasDefragmentationFailed: boolean;
  readonly volumeFreeBytes: number | undefined;
}

/** Reports the memory and disk usage of a running member. */
export function spaceReport(node: Node, volumeFreeBytes: number | undefined): SpaceReport {
  const { machine, stats } = node;
  const { sizes, mvcc, lessor, indexMemory } = machine;
  return {
    keys: mvcc.keyCount,
    oldRevisions: Math.max(0, sizes.rows - lessor.leaseCount - mvcc.keyCount),
    indexBytes: indexMemory.usedBytes,
    indexLimitBytes: indexMemory.limitBytes,
    isMemoryFull: indexMemory.hasCausedNoSpaceAlarm || indexMemory.isFull,
    isDefragmenting: stats.disk.defragsRunning > 0,
    hasDefragmentationFailed: node.state.defragmenter.hasFailedRecently,
    volumeFreeBytes,
  };
}

/**
 * Creates a function that returns the last measurement of a folder's free space. Each call also starts a new
 * measurement in the background unless one is running, so a slow disk never delays a response.
 */
export function freeSpaceGauge(folder: string): () => number | undefined {
  let [lastFreeBytes, isReading]: [number | undefined, boolean] = [undefined, false];
  const read = async (): Promise<void> => {
    isReading = true;
    lastFreeBytes = await freeBytes(folder).catch(() => undefined);
    isReading = false;
  };
  void read();
  return () => {
    if (!isReading) void read();
    return lastFreeBytes;
  };
}
