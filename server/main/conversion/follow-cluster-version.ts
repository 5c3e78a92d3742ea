import { messageOf } from "../../base/message-of.ts";
import { compatibilityFor, dataRelease } from "../../data-dir/conversion/data-release.ts";
import { readKeptCompatibility, writeKeptCompatibility } from "../../data-dir/conversion/kept-compatibility.ts";
import type { DataFolder } from "../../data-dir/data-folder.ts";
import { nodeDisk } from "../../host/disk/node-disk.ts";
import { nodeClock } from "../../host/node-clock.ts";
import type { Node } from "../../node/node.ts";
import type { Logger } from "../../ports/logger.ts";

const CHECK_INTERVAL_MS = 1000;

/**
 * Keeps the recorded mode of a converted member equal to its cluster's version, through upgrades and downgrades. Call the
 * result before the member stops.
 */
export async function followClusterVersion(
  node: Pick<Node, "machine">,
  folder: DataFolder,
  logger: Logger,
): Promise<() => Promise<void>> {
  let recorded = await readKeptCompatibility(nodeDisk, folder);
  if (recorded === undefined) return async () => undefined;
  const record = async (): Promise<void> => {
    const release = dataRelease(node.machine);
    // Until the member has applied a version, the record is all that is known.
    if (!release || compatibilityFor(release) === recorded) return;
    await writeKeptCompatibility(nodeDisk, folder, compatibilityFor(release));
    recorded = compatibilityFor(release);
  };
  let lastUpdate = Promise.resolve();
  const update = (): Promise<void> =>
    (lastUpdate = lastUpdate.then(record).catch((error: unknown) => {
      logger.warn("failed to record the cluster's version", { error: messageOf(error) });
    }));
  const timer = nodeClock.every(CHECK_INTERVAL_MS, () => void update());
  return () => {
    timer.cancel();
    return update();
  };
}
