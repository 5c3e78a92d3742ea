import { join } from "node:path";
import { hexId } from "../../../server/lib/base/ids.ts";
import type { SnapshotSource } from "../../etcd/snapshot-source.ts";
import { VOLUME_SCHEME, type Manifest } from "../../types/backup/manifest.ts";
import { checkContent } from "./check-snapshot.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { messageOf } from "../../../server/lib/base/message-of.ts";
import { NewerFormatError } from "../../../server/member/data-dir/data-folder-error.ts";
import { dataFolder } from "../../../server/member/data-dir/data-folder.ts";
import {
  readStoppedMember,
  type StoppedMemberData,
} from "../../../server/member/data-dir/restore/read-stopped-member.ts";
import { beginCopy } from "../../../server/storage/leveldb/begin-copy.ts";
import { DiskError } from "../../../server/lib/ports/disk-error.ts";
import { JobError } from "../job/job-error.ts";
import type { SnapshotSummary } from "./snapshot-summary.ts";
import { spoolDatabase, type SpooledFile } from "./spool.ts";

/**
 * The maximum length of the description of a problem with the member's log. The description must fit into the
 * termination message, along with the rest of the manifest.
 */
const MAX_LOG_PROBLEM_LENGTH = 300;

/** A checked snapshot file, and its origin. */
export interface FetchedSnapshot {
  readonly source: Pick<SnapshotSource, "endpoint" | "memberId" | "clusterId" | "serverVersion" | "etcdVersion"> &
    Pick<Manifest, "logTrouble" | "note"> & { readonly clusterUid?: string };
  readonly startedAt: Date;
  readonly spooled: SpooledFile;
  readonly summary: SnapshotSummary;
}

/** Creates a snapshot from the volume of a stopped member, without writing to the volume. */
export async function createVolumeSnapshot(
  root: string,
  workFolder: string,
  dependencies: JobDependencies,
): Promise<FetchedSnapshot> {
  const [scratch, path] = [join(workFolder, "store"), join(workFolder, "snapshot.db")];
  try {
    return await readVolumeSnapshot(root, { scratch, path }, dependencies);
  } catch (error) {
    await dependencies.disk.remove(path);
    throw toVolumeError(error);
  } finally {
    await dependencies.disk.remove(scratch);
  }
}

async function readVolumeSnapshot(
  root: string,
  { scratch, path }: { readonly scratch: string; readonly path: string },
  { disk, now, openMemberStore, beginStep }: JobDependencies,
): Promise<FetchedSnapshot> {
  const startedAt = now();
  beginStep?.("Building");
  const data = await openMemberVolume(root, scratch, { disk, openMemberStore });
  const logTrouble = data.logTrouble?.slice(0, MAX_LOG_PROBLEM_LENGTH);
  let spooled: SpooledFile;
  try {
    spooled = await spoolDatabase(disk, path, data.database());
  } finally {
    await data.close();
  }
  try {
    beginStep?.("Checking");
    const summary = await checkContent(spooled.file, { name: "its snapshot" });
    const { selfId = 0n, clusterId = 0n } = data.owner ?? {};
    const ids = { memberId: hexId(selfId), clusterId: hexId(clusterId) };
    const source = { ...ids, endpoint: `${VOLUME_SCHEME}${root}`, serverVersion: "", etcdVersion: "" };
    return { source: { ...source, ...(logTrouble !== undefined && { logTrouble }) }, startedAt, spooled, summary };
  } catch (error) {
    await spooled.file.close();
    throw error;
  }
}

/** Copies a stopped member's store to `scratch`, which the caller removes, and applies the rest of its WAL there. */
async function openMemberVolume(
  root: string,
  scratch: string,
  { disk, openMemberStore: openStore }: Pick<JobDependencies, "disk" | "openMemberStore">,
): Promise<StoppedMemberData> {
  const data = await readStoppedMember({ disk, folder: dataFolder(root, undefined), scratch, beginCopy, openStore });
  if (!data) throw new JobError("VolumeEmpty", "the volume contains no member data");
  return data;
}

/**
 * Converts a failure to read a member's volume. Two failures are not the volume's: the pod's disk is full, or a newer
 * release wrote the data.
 */
function toVolumeError(error: unknown): Error {
  if (error instanceof DiskError && error.isFull) return error;
  if (error instanceof JobError && error.code === "VolumeEmpty") return error;
  const reason = messageOf(error);
  if (error instanceof NewerFormatError)
    return new JobError("Foreign", `the operator is too old to read the volume: ${reason}`, { cause: error });
  return new JobError("VolumeUnreadable", `the volume cannot be read: ${reason}`, { cause: error });
}
