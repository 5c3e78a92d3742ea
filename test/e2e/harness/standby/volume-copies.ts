import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { volumesFolder } from "#/tools/kubernetes/cluster.ts";

const copy = (from, to) => execFileSync("cp", ["--archive", `${from}/.`, to]);

async function volumeFolders(two, name) {
  const claims = await two.sites[name].objects.claims(name);
  return claims
    .toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))
    .map(({ spec }) => join(volumesFolder, spec.volumeName));
}

/**
 * Copies a site's volumes while its members are stopped, as a backup of its namespace could. The members start the same
 * term afterwards as those on the copies will, which is the hardest case to tell apart.
 */
export async function copyVolumes(two, name) {
  await two.follow("Fence a site by hand", undefined, name);
  const copies = (await volumeFolders(two, name)).map((folder) => {
    const target = mkdtempSync(join(two.folder, "volume-"));
    copy(folder, target);
    return target;
  });
  await two.patch(name, { paused: false });
  await two.waitForReason(name, "Progressing", "AsWanted");
  return copies;
}

/** Puts the copies back into the retained volumes of a deleted site. */
export async function restoreVolumes(two, name, copies) {
  for (const [ordinal, folder] of (await volumeFolders(two, name)).entries()) {
    for (const entry of readdirSync(folder)) rmSync(join(folder, entry), { recursive: true });
    copy(copies[ordinal], folder);
  }
}
