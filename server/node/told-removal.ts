import type { NodeId } from "../base/ids.ts";
import type { LogClient } from "../ports/log.ts";
import { LostDiskError } from "../replica/integrity/lost-disk-error.ts";
import type { RemovalMark } from "../volume/removal-mark.ts";

export interface ToldRemovalOptions {
  readonly mark: RemovalMark;
  readonly isStopping: () => boolean;
  readonly onRemoved: (advice: string) => void;
  readonly onFatal: (error: unknown) => void;
}

/** What follows when others say that the cluster goes on without this member. Only they know it: the next start has to, before this one ends. */
export function toldRemoval(
  options: ToldRemovalOptions,
): Pick<LogClient, "onRemoved" | "onRemovalDisputed" | "onOutlived"> {
  const { mark, isStopping, onRemoved, onFatal } = options;
  const leaveMark = (claimants: readonly NodeId[], end: (advice: string) => void): void => {
    if (isStopping()) return;
    mark.leave(claimants).then(() => {
      end(mark.advice);
    }, onFatal);
  };
  return {
    onRemoved: (claimants) => {
      leaveMark(claimants, onRemoved);
    },
    onRemovalDisputed: (dispute) => {
      mark.dispute(dispute);
    },
    onOutlived: (by) => {
      leaveMark(by, (advice) => {
        onFatal(new LostDiskError(advice));
      });
    },
  };
}
