import type { NodeId } from "../../lib/base/ids.ts";
import type { RemovalListener } from "../../lib/ports/log.ts";
import type { Replica } from "../data-dir/replica.ts";
import { DivergedHistoryError } from "../tasks/integrity/diverged-history-error.ts";
import { LostDiskError } from "../tasks/integrity/lost-disk-error.ts";
import type { RemovalMarker } from "../data-dir/safeguards/removal-marker.ts";

export interface RemovalHandlerOptions {
  readonly marker: RemovalMarker;
  readonly replica: Replica;
  readonly isStopping: () => boolean;
  readonly onRemoved: (advice: string) => void;
  readonly onFatal: (error: unknown) => void;
}

/**
 * Creates the callbacks that handle reports from peers that this member has been removed, or that the cluster is
 * running without it. The member's own log does not record this, so the member writes a marker file before it exits.
 * The next start reads that file.
 */
export function removalHandler(options: RemovalHandlerOptions): RemovalListener {
  const { marker, replica, isStopping, onRemoved, onFatal } = options;
  const writeMarker = (reporters: readonly NodeId[], exit: (advice: string) => void): void => {
    if (isStopping()) return;
    marker.recordRemoval(reporters).then(() => {
      exit(marker.advice);
    }, onFatal);
  };
  return {
    onRemoved: (reporters) => {
      writeMarker(reporters, onRemoved);
    },
    onRemovalDisputed: (dispute) => {
      marker.recordDispute(dispute);
    },
    onOriginMismatch: (isOutvoted) => {
      // A peer started from different initial data. This member exits if the voters that may share its data are not a
      // majority. An empty member also exits, because it loses nothing and must not bootstrap a cluster that was
      // meant to be restored.
      if (isOutvoted || replica.machine.mvcc.currentRevision === 1) onFatal(new DivergedHistoryError());
    },
    onSuperseded: (peers) => {
      writeMarker(peers, (advice) => {
        onFatal(new LostDiskError(advice));
      });
    },
  };
}
