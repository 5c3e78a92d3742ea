import { openLeveldownStore } from "../../../server/host/leveldb/leveldown-store.ts";
import { dataFolder, newestStoreFolder } from "../../../server/data-dir/data-folder.ts";
import { finishReplacement, newDataFolder } from "../../../server/data-dir/restore/replacement.ts";
import { readVolume } from "../../../server/data-dir/permits/volume-files.ts";
import { REVISION_BUMP } from "../../types/restore/restored-marker.ts";
import { findLastRevision } from "./find-last-revision.ts";
import { restoreFetch, type RestoreFetchOptions, type RestoreOutcome } from "./restore-fetch.ts";
import { RestoreVolume } from "./restore-volume.ts";

/**
 * Makes other data for the first member of a running cluster's name. They lie beside the former ones, which are not touched:
 * a permit puts them in their place, and until then the volume can go back to the member that has it. Revisions go on above
 * all that clients may have seen, and those below count as compacted, so that watchers notice. This volume may be new or
 * behind, so `seenRevision` says how far the operator has seen the cluster come.
 */
export async function prepareReplacement(options: RestoreFetchOptions, highestRevision = 0): Promise<RestoreOutcome> {
  const { clusterUid, key, dependencies } = options;
  const folder = dataFolder(options.dataFolder, undefined);
  // An earlier restore may have got its permit, and no further.
  await finishReplacement(dependencies.disk, folder);
  const { owner } = await readVolume(dependencies.disk, folder);
  if (owner.kind === "present" && owner.content.permit.clusterUid === clusterUid) return { kind: "Owned" };
  const stagingFolder = newDataFolder(options.dataFolder);
  for (const candidateFolder of [options.dataFolder, stagingFolder]) {
    const marker = await new RestoreVolume(dependencies.disk, candidateFolder).findMarker(clusterUid, key);
    if (marker) return { kind: "Restored", marker };
  }
  const aboveRevision = Math.max(await readExistingRevision(options), highestRevision) + REVISION_BUMP;
  // What another restore has made there, or not made to its end, is of no use to this one.
  await dependencies.disk.remove(stagingFolder);
  return restoreFetch({ ...options, dataFolder: stagingFolder, aboveRevision, bump: REVISION_BUMP });
}

/** The newest revision of the former data; 0 if there are none. Clients may have seen it. */
async function readExistingRevision({ dependencies, dataFolder: root }: RestoreFetchOptions): Promise<number> {
  const path = await newestStoreFolder(dependencies.disk, dataFolder(root, undefined));
  if (path === undefined) return 0;
  const store = await openLeveldownStore(path);
  try {
    return await findLastRevision(store);
  } finally {
    await store.close();
  }
}
