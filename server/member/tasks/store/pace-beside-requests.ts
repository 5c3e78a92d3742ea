import type { Replica } from "../../data-dir/replica.ts";
import type { Clock } from "../../../lib/ports/clock.ts";
import { BackgroundPace } from "../../../lib/scheduling/background-pace.ts";
import type { NodeStats } from "../node-stats.ts";

/** Returns the pace of a job that yields to this member's reads and to the entries that it applies. */
export function paceBesideRequests(
  {
    replica,
    clock,
    stats,
  }: { readonly replica: Replica; readonly clock: Clock; readonly stats?: NodeStats | undefined },
  isUrgent: () => boolean,
): BackgroundPace {
  const countRequests = (): number => replica.machine.consistentIndex + (stats?.mvcc.ranges ?? 0);
  return new BackgroundPace({ clock, countRequests, isUrgent });
}
