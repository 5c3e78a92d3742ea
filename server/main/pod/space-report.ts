import { freeBytes } from "../../host/disk/free-space.ts";
import type { Node } from "../../node/node.ts";

/** What the operator needs for automatic maintenance, beyond etcd's Status response. */
export interface SpaceReport {
  readonly keys: number;
  /** The older revisions and deletions that a compaction would remove. */
  readonly oldRevisions: number;
  readonly indexBytes: number;
  readonly indexLimitBytes: number;
  /** Whether the key index has raised NOSPACE, or would raise it at the next write. */
  readonly isMemoryFull: boolean;
  readonly isDefragmenting: boolean;
  /** Whether the last defragmentation failed, less than ten minutes ago. */
  readonly hasDefragmentationFailed: boolean;
  readonly volumeFreeBytes: number | undefined;
}

/** Reports how a running member uses its space. */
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
    hasDefragmentationFailed: node.hasDefragmentationFailed,
    volumeFreeBytes,
  };
}

/** Each call returns the last reading of a folder's free space and starts the next, so a slow disk delays no response. */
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
