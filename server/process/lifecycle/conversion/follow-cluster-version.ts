import type { StateMachine } from "../../../state/apply/state-machine.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import { compatibilityFor, dataRelease } from "../../../member/data-dir/conversion/data-release.ts";
import {
  readKeptCompatibility,
  writeKeptCompatibility,
} from "../../../member/data-dir/conversion/kept-compatibility.ts";
import type { DataFolder } from "../../../member/data-dir/data-folder.ts";
import { nodeDisk } from "../../../storage/disk/node-disk.ts";
import type { Logger } from "../../../lib/ports/logger.ts";

/**
 * Returns a function that keeps the recorded mode of a converted member equal to its cluster's version, through upgrades
 * and downgrades. Call it when the version may have changed, and await it before the member stops. It never rejects.
 */
export async function followClusterVersion(
  folder: DataFolder,
  logger: Logger,
): Promise<(machine: StateMachine) => Promise<void>> {
  let recorded = await readKeptCompatibility(nodeDisk, folder);
  if (recorded === undefined) return async () => undefined;
  const record = async (machine: StateMachine): Promise<void> => {
    const release = dataRelease(machine);
    // Until the member has applied a version, the record is all that is known.
    if (!release || compatibilityFor(release) === recorded) return;
    await writeKeptCompatibility(nodeDisk, folder, compatibilityFor(release));
    recorded = compatibilityFor(release);
  };
  let lastUpdate = Promise.resolve();
  return (machine) =>
    (lastUpdate = lastUpdate
      .then(() => record(machine))
      .catch((error: unknown) => {
        logger.warn("failed to record the cluster's version", { error: messageOf(error) });
      }));
}
