import { ARCHIVE_ENDPOINT } from "../../../../operator/types/backup/manifest.ts";
import type { JobErrorCode } from "../../../../operator/types/jobs/job-error-code.ts";
import type { JobResult } from "../../../../operator/types/jobs/job-result.ts";
import type { SimulatedRaft } from "./simulated-raft.ts";
import { jobFailure } from "./simulated-stores.ts";

/** The revisions on a stopped member's volume: the last one that it has applied, and the last one in its log. */
interface VolumeHistory {
  readonly applied: number;
  readonly logged: number;
}

/** The revision at which volumes and archives end unless a test says otherwise. */
const DEFAULT_REVISION = 9;

/** Simulates the archives to which Jobs append the writes on stopped members' volumes. */
export class SimulatedArchives {
  /** The last revision of each archive, by the URL of its store. */
  readonly revisions = new Map<string, number>();
  /** By the name of the claim. */
  readonly volumes = new Map<string, VolumeHistory>();
  /** The error of the Jobs that use a claim or a store's URL. */
  readonly failures = new Map<string, JobErrorCode>();
  /** The claims that the Jobs have read, in order. */
  readonly reads: string[] = [];
  compactRevision = 0;
  /** While this is set, the Jobs' pods stay in that state. */
  stuckAs: "Unschedulable" | "Running" | undefined;

  /** The writes that an archiver has stored, by the cluster that they come from. */
  readonly histories = new Map<SimulatedRaft, readonly number[]>();

  /** Returns the newest data in the archive of a cluster, as a Job builds it. */
  read({ clusterID }: { readonly clusterID?: string }) {
    const [raft, history] =
      [...this.histories].findLast(([{ clusterId }]) => clusterId === (clusterID ?? clusterId)) ?? [];
    return raft ? { raft, history, endpoint: ARCHIVE_ENDPOINT } : jobFailure("TargetNotCovered", "there is no archive");
  }

  append(store: string, claim: string, committedRevision: number): JobResult {
    this.reads.push(claim);
    const code = this.failures.get(claim) ?? this.failures.get(store);
    if (code) return { ok: false, error: { code, message: "the cause", retryable: false } };
    const { applied = DEFAULT_REVISION, logged = DEFAULT_REVISION } = this.volumes.get(claim) ?? {};
    const result = { ok: true, command: "archive-append", log: { term: 2, revision: logged } } as const;
    const end = this.revisions.get(store) ?? DEFAULT_REVISION;
    if (this.compactRevision > end + 1) return { ...result, revision: end, obstacle: "Compacted" };
    const revision = Math.max(end, applied, Math.min(logged, committedRevision));
    this.revisions.set(store, revision);
    return { ...result, revision };
  }
}
