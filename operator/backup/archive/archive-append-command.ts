import { join } from "node:path";
import { JobError } from "../job/job-error.ts";
import type { JobEnvironment } from "../job/job-result.ts";
import { runJob } from "../job/run-job.ts";
import type { StoreFlags } from "../store/open-store.ts";
import { appendHistory } from "./append-history.ts";
import { openMemberHistory } from "./member-history.ts";
import type { Timeline } from "./segment-name.ts";

/** The flags of `kvorum-operator archive-append`. */
export interface ArchiveAppendFlags extends StoreFlags, Timeline {
  /** The volume of a stopped member. */
  readonly dataDir: string;
  /** The revision up to which this member's WAL is known to be committed, from a comparison with the other members. */
  readonly committedRevision?: number;
  readonly workFolder: string;
}

/**
 * Appends to the archive the committed revisions that a stopped member has and the archive lacks. The member may start
 * again and its cluster may overwrite an uncommitted entry, so by default only applied revisions count as committed.
 */
export function archiveAppend(flags: ArchiveAppendFlags, environment: JobEnvironment): Promise<number> {
  return runJob(flags, environment, async (open, dependencies) => {
    const { dataDir, clusterId, committedRevision = 0, encryptionKeyFile: keyFile } = flags;
    const scratch = join(flags.workFolder, "store");
    try {
      dependencies.beginStep?.("Building");
      await using history = await openMemberHistory(dataDir, scratch, dependencies);
      if (history.clusterId !== clusterId)
        throw new JobError("Foreign", `the volume's cluster ID is ${history.clusterId ?? "unknown"}, not ${clusterId}`);
      const { applied, log } = history;
      const last = Math.max(applied.revision, Math.min(committedRevision, log?.revision ?? 0));
      const result = await appendHistory({ store: await open(), keyFile, dependencies }, flags, history, last);
      return { ok: true, command: "archive-append", ...result, ...(log && { log }) };
    } finally {
      await dependencies.disk.remove(scratch);
    }
  });
}
