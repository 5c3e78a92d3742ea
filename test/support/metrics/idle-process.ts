import { monitorEventLoopDelay } from "node:perf_hooks";

/*
 * An idle process that only measures its event-loop delay. Start it with `fork`. It replies to each message with the
 * delay, in milliseconds, since the previous message.
 */
const RESOLUTION_MS = 5;
const NANOSECONDS_PER_MS = 1e6;

const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
delay.enable();
process.on("message", () => {
  process.send?.({ p999Ms: toDelayMs(delay.percentile(99.9)), maxMs: toDelayMs(delay.max) });
  delay.reset();
});

function toDelayMs(nanoseconds: number): number {
  return Math.max(0, nanoseconds / NANOSECONDS_PER_MS - RESOLUTION_MS);
}
