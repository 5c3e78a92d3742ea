import type { NodeId } from "../base/ids.ts";
import type { LogClient } from "../ports/log.ts";
import { LostDiskError } from "../replica/integrity/lost-disk-error.ts";
import type { RemovalMarker } from "../data-dir/safeguards/removal-marker.ts";

export interface RemovalHandlerOptions {
  readonly marker: RemovalMarker;
  readonly isStopping: () => boolean;
  readonly onRemoved: (advice: string) => void;
  readonly onFatal: (error: unknown) => void;
}

/**
 * Creates the callbacks that handle reports from peers that this member has been removed, or that the cluster is
 * running without it. The member's own log does not record this, so the member writes a marker file before it exits.
 * The next start reads that file.
 */
export function removalHandler(
  options: RemovalHandlerOptions,
): Pick<LogClient, "onRemoved" | "onRemovalDisputed" | "onSuperseded"> {
  const { marker, isStopping, onRemoved, onFatal } = options;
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
    onSuperseded: (peers) => {
      writeMarker(peers, (advice) => {
        onFatal(new LostDiskError(advice));
      });
    },
  };
}
