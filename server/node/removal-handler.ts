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
 * Creates the callbacks for peers' reports that the cluster continues without this member. Only the peers know this, so
 * the member writes a marker file for its next start before it exits.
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
