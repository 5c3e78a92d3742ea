import { messageOf } from "../../../server/base/message-of.ts";
import { NewerFormatError } from "../../../server/data-dir/data-folder-error.ts";
import { dataFolder } from "../../../server/data-dir/data-folder.ts";
import { readStoppedMember, type StoppedMemberData } from "../../../server/data-dir/restore/read-stopped-member.ts";
import { beginCopy } from "../../../server/host/leveldb/begin-copy.ts";
import { DiskError } from "../../../server/ports/disk-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { JobError } from "../job/job-error.ts";

/** Copies a stopped member's store to `scratch`, which the caller removes, and applies the rest of its WAL there. */
export async function openMemberVolume(
  root: string,
  scratch: string,
  { disk, openMemberStore: openStore }: Pick<JobDependencies, "disk" | "openMemberStore">,
): Promise<StoppedMemberData> {
  const data = await readStoppedMember({ disk, folder: dataFolder(root, undefined), scratch, beginCopy, openStore });
  if (!data) throw new JobError("VolumeEmpty", "the volume contains no member data");
  return data;
}

/**
 * Converts a failure to read a member's volume. Most failures are reported as an empty or unreadable volume, and a
 * recovery from quorum loss then continues without that volume. Two failures are reported differently, so that the
 * recovery waits instead: the pod's disk is full, or a newer release wrote the data.
 */
export function toVolumeError(error: unknown): Error {
  if (error instanceof DiskError && error.isFull) return error;
  if (error instanceof JobError && error.code === "VolumeEmpty") return error;
  const reason = messageOf(error);
  if (error instanceof NewerFormatError)
    return new JobError("Foreign", `the operator is too old to read the volume: ${reason}`, { cause: error });
  return new JobError("VolumeUnreadable", `the volume cannot be read: ${reason}`, { cause: error });
}
