import { newestStoreFolder } from "../../../server/member/data-dir/store/store-folders.ts";
import { openDiskStore } from "../../../server/storage/store/open-store.ts";
import { dataFolder } from "../../../server/member/data-dir/data-folder.ts";
import { finishReplacement, newDataFolder } from "../../../server/member/data-dir/restore/replacement.ts";
import { readVolume } from "../../../server/member/data-dir/permits/volume-files.ts";
import { findLastRevision } from "./find-last-revision.ts";
import { restoreFetch, type RestoreFetchOptions, type RestoreOutcome } from "./restore-fetch.ts";
import { RestoreVolume } from "./restore-volume.ts";

/**
 * Prepares the data for an in-place restore on the volume of a running cluster's first member. The new data is written
 * beside the existing data, which is not modified.
 *
 * The new data is swapped in later, when the pod receives a permit (the operator's signed permission to start a member
 * on the volume). Until then, the volume can be returned to the member that owns it.
 *
 * The restored cluster starts above every revision that clients may have seen, and lower revisions count as compacted,
 * so that watchers notice the restore. The data on this volume may be missing or out of date, so the caller passes
 * `highestRevision`, the highest revision that the operator has observed in the cluster.
 */
export async function prepareReplacement(options: RestoreFetchOptions, highestRevision = 0): Promise<RestoreOutcome> {
  const { clusterUid, key, dependencies } = options;
  const folder = dataFolder(options.dataFolder, undefined);
  // Complete the swap of an earlier restore that was interrupted after it had received its permit.
  await finishReplacement(dependencies.disk, folder);
  const { owner } = await readVolume(dependencies.disk, folder);
  if (owner.kind === "present" && owner.content.permit.clusterUid === clusterUid) return { kind: "Owned" };
  const stagingFolder = newDataFolder(options.dataFolder);
  for (const candidateFolder of [options.dataFolder, stagingFolder]) {
    const marker = await new RestoreVolume(dependencies.disk, candidateFolder).findMarker(clusterUid, key);
    if (marker) return { kind: "Restored", marker };
  }
  const seenRevision = Math.max(await readExistingRevision(options), highestRevision);
  // Discard any complete or partial data that another restore left in the staging folder.
  await dependencies.disk.remove(stagingFolder);
  return restoreFetch({ ...options, dataFolder: stagingFolder, seenRevision });
}

/** Returns the newest revision of the existing data, which clients may have seen, or 0 if there is no data. */
async function readExistingRevision({ dependencies, dataFolder: root }: RestoreFetchOptions): Promise<number> {
  const path = await newestStoreFolder(dependencies.disk, dataFolder(root, undefined));
  if (path === undefined) return 0;
  const store = await openDiskStore(path);
  try {
    return await findLastRevision(store);
  } finally {
    await store.close();
  }
}
