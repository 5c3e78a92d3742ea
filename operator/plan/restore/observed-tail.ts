import type { TailArchive } from "../../types/restore/archive-tail.ts";

/** The progress of appending the stopped members' last writes to the cluster's archives. */
export interface ObservedTail {
  /** One record for each store with an archive, including those whose work has not begun. */
  readonly archives: readonly TailArchive[];
  /** The names of the EtcdBackupStores among them that do not exist. */
  readonly missingStores: readonly string[];
  /** Set while a Job exists. `SeedRestore.job` is then its outcome. */
  readonly job?: {
    /** The Job's `appendTaskId`. Undefined if an earlier restore has left the Job. */
    readonly taskId: string | undefined;
    readonly createdMs: number;
    /** Whether one of its pods has long been due to stop, as on a dead node. */
    readonly isStranded: boolean;
  };
}
