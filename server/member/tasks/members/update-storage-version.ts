import type { StateMachine } from "../../../state/apply/state-machine.ts";
import type { MinorVersion } from "../../../lib/base/minor-version.ts";
import { newerOf, newestVersionIn } from "../../../state/cluster/entry-version.ts";
import type { Replica } from "../../data-dir/replica.ts";
import type { Log } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";

/** The bytes of the log that are scanned at a time. */
const PAGE_BYTES = 1024 * 1024;

export interface StorageVersionOptions {
  readonly replica: Replica;
  readonly log: Pick<Log, "read">;
  readonly logger: Logger;
  /** Called when a cluster version is applied, and at each poll, because a snapshot can bring one too. It must not reject. */
  readonly onVersion?: ((machine: StateMachine) => Promise<void>) | undefined;
}

/**
 * Updates this member's storage version to match the cluster version. They can differ because the cluster version has
 * changed, or because the store was changed externally. Every member does this for itself.
 */
export async function updateStorageVersion({ replica, log, logger, onVersion }: StorageVersionOptions): Promise<void> {
  const { clusterVersion: targetClusterVersion } = replica.machine.membership;
  const requiredVersion = replica.machine.storageVersion.isDowngradeTo(targetClusterVersion)
    ? await versionRequiredByLog(log)
    : undefined;
  // Read the state again, because it may have changed while the log was scanned.
  const { membership, storageVersion } = replica.machine;
  const { clusterVersion, downgrade } = membership;
  const step = storageVersion.updateToClusterVersion(clusterVersion, () => requiredVersion);
  void onVersion?.(replica.machine);
  if (step.kind === "same") return;
  const versions = { "cluster-version": clusterVersion, "storage-version": step.from };
  if (step.kind === "refused") {
    logger.error("failed to update storage version", { ...versions, error: step.reason });
    return;
  }
  logger.info("cluster version differs from storage version.", versions);
  logger.info("updated storage version", { "new-storage-version": step.to });
  if (!downgrade.isEnabled) return;
  const { targetVersion } = downgrade;
  logger.info("The server is ready to downgrade", {
    "target-version": targetVersion,
    "server-version": replica.machine.compatibility.version,
  });
}

/** Returns the newest etcd release that any log entry since the last snapshot requires. */
async function versionRequiredByLog(log: Pick<Log, "read">): Promise<MinorVersion | undefined> {
  let newest: MinorVersion | undefined;
  let lastIndex = 0;
  for (;;) {
    const entries = await log.read(lastIndex, PAGE_BYTES);
    if (entries.length === 0) return newest;
    newest = newerOf(newest, newestVersionIn(entries));
    lastIndex = entries.at(-1)?.index ?? lastIndex;
  }
}
