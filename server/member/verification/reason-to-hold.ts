import { join } from "node:path";
import { recheckFindings } from "../../storage/backend/damaged-rows.ts";
import type { DataFolder } from "../data-dir/data-folder.ts";
import { readFormat } from "../data-dir/format-file.ts";
import { newestStoreFolder } from "../data-dir/store/store-folders.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { openDiskStore } from "../../storage/store/open-store.ts";
import { damageOf, type Damage } from "../../lib/ports/damage-error.ts";
import { VerificationFile } from "./verification-file.ts";

/** An administrator creates this file in `member/` to keep a damaged member of a pod stopped for a salvage. */
const HOLD_FILE = "hold";

/**
 * Returns the damage for which a pod must not start its member: the damage that ended the last process soon after its
 * start, or any if the hold file exists. It must still be there. The process after this one tries to start again.
 */
export async function takeReasonToHold(folder: DataFolder): Promise<Damage | undefined> {
  const storeFolder = await newestStoreFolder(nodeDisk, folder);
  if (storeFolder === undefined) return undefined;
  const file = new VerificationFile(folder, storeFolder);
  const { damage: saved, hasFailedAtStart } = await file.read();
  if (hasFailedAtStart === true) await file.write({ damage: saved });
  else if (!(await nodeDisk.exists(join(folder.member, HOLD_FILE)))) return undefined;
  try {
    // This rejects a newer format, whose store must not be opened.
    await readFormat(nodeDisk, folder);
    const store = await openDiskStore(storeFolder);
    try {
      await recheckFindings(store, saved);
    } finally {
      await store.close();
    }
    return undefined;
  } catch (error) {
    const damage = damageOf(error);
    // Only the saved finding has the key.
    return damage && (saved.find((old) => old.file === damage.file && old.revision === damage.revision) ?? damage);
  }
}
