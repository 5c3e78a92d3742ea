import { openLeveldownStore } from "../../server/host/leveldb/leveldown-store.ts";
import { dataFolder, newestStoreFolder } from "../../server/volume/data-folder.ts";
import { finishReplacement, newDataFolder } from "../../server/volume/replacement.ts";
import { readVolume } from "../../server/volume/volume-files.ts";
import { REVISION_BUMP } from "../types/restored-marker.ts";
import { lastRevision } from "./last-revision.ts";
import { restoreFetch, type RestoreFetchOptions, type RestoreOutcome } from "./restore-fetch.ts";
import { RestoreVolume } from "./restore-volume.ts";

/**
 * Makes other data for the first member of a running cluster's name. They lie beside the former ones, which are not touched:
 * a permit puts them in their place, and until then the volume can go back to the member that has it. Revisions go on above
 * all that clients may have seen, and those below count as compacted, so that watchers notice. This volume may be new or
 * behind, so `seenRevision` says how far the operator has seen the cluster come.
 */
export async function prepareReplacement(options: RestoreFetchOptions, seenRevision = 0): Promise<RestoreOutcome> {
  const { clusterUid, key, world } = options;
  const folder = dataFolder(options.dataFolder, undefined);
  // An earlier restore may have got its permit, and no further.
  await finishReplacement(world.disk, folder);
  const { owner } = await readVolume(world.disk, folder);
  if (owner.kind === "present" && owner.content.permit.clusterUid === clusterUid) return { kind: "Owned" };
  const fresh = newDataFolder(options.dataFolder);
  for (const place of [options.dataFolder, fresh]) {
    const marker = await new RestoreVolume(world.disk, place).filledFor(clusterUid, key);
    if (marker) return { kind: "Restored", marker };
  }
  const aboveRevision = Math.max(await formerRevision(options), seenRevision) + REVISION_BUMP;
  // What another restore has made there, or not made to its end, is of no use to this one.
  await world.disk.remove(fresh);
  return restoreFetch({ ...options, dataFolder: fresh, aboveRevision, bump: REVISION_BUMP });
}

/** The newest revision of the former data; 0 if there are none. Clients may have seen it. */
async function formerRevision({ world, dataFolder: root }: RestoreFetchOptions): Promise<number> {
  const path = await newestStoreFolder(world.disk, dataFolder(root, undefined));
  if (path === undefined) return 0;
  const store = await openLeveldownStore(path);
  try {
    return await lastRevision(store);
  } finally {
    await store.close();
  }
}
