import { isObjectError, JobError, toJobError } from "../job/job-error.ts";
import type { JobEnvironment } from "../job/job-result.ts";
import type { StoreFlags } from "../store/open-store.ts";
import { runJob } from "../job/run-job.ts";
import { rebuildSnapshot } from "./rebuild-snapshot.ts";
import type { Timeline } from "./segment-name.ts";

/** The flags of `kvorum-operator archive-verify`. */
export interface ArchiveVerifyFlags extends StoreFlags, Timeline {
  readonly revision: number;
  readonly workFolder: string;
}

/**
 * Verifies the archive by rebuilding the snapshot of one revision, as a restore would. The snapshot is checked and then
 * discarded.
 */
export function archiveVerify(flags: ArchiveVerifyFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { revision, clusterUid: clusterUID, clusterId: clusterID, encryptionKeyFile: keyFile, workFolder } = flags;
    const segmentStore = { store: await open(), keyFile, dependencies };
    try {
      const { spooled } = await rebuildSnapshot(segmentStore, flags, { revision, clusterUID, clusterID }, workFolder);
      await spooled.file.close();
      await dependencies.disk.remove(spooled.file.path);
    } catch (error) {
      const failure = toJobError(error);
      const isArchiveError = isObjectError(failure) || failure.code === "TargetNotCovered";
      throw isArchiveError ? new JobError("ArchiveBroken", failure.message, { cause: error }) : error;
    }
    return { ok: true, command: "archive-verify", revision };
  });
}
