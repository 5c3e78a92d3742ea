import { ActivityRecorder, TICK_MS } from "../../api/activity/activity-recorder.ts";
import { readCpuWaits } from "./cpu-waits.ts";
import { memberClock } from "../../lib/system/node-clock.ts";
import type { Node } from "../../member/assembly/node.ts";
import { ROUGHLY } from "../../lib/ports/clock.ts";
import type { Metrics } from "../../lib/ports/metrics.ts";

/** Starts recording a member's activity, and exports its waits. The metric has no name of a key or a client. */
export function recordActivity(node: Node, metrics: Metrics): ActivityRecorder {
  const { waits: sources, log } = node.stats;
  const recorder = new ActivityRecorder({ sources, clock: memberClock, random: Math.random, readCpuWaits });
  const tick = (): void => {
    sources.hasPeers = node.machine.membership.members.length > 1;
    recorder.tick();
  };
  tick();
  memberClock.every(TICK_MS, tick, ROUGHLY);
  log.onRoundTrip = (peer, seconds) => recorder.onRoundTrip(peer, seconds);
  metrics.counterFunc(
    "kvorum_call_wait_seconds_total",
    "The total time that reads, writes and lease calls have waited, by what they waited for.",
    () => Object.entries(recorder.waitsUs).map(([wait, us]) => ({ labels: { wait }, value: us / 1e6 })),
  );
  return recorder;
}
