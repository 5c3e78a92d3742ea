import { get } from "node:http";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { isLinkHeartbeat, MessageDecoder } from "#/server/consensus/transport/message-codec.ts";

/*
 * This process opens a learner's stream to a leader and times the heartbeats on it. Start it with `fork`, passing the
 * stream's URL and headers. It sends "ready" at the first heartbeat, and replies to every message with the statistics
 * since the previous one.
 */
export interface HeartbeatStats {
  readonly longestGapMs: number;
  /** The longest time for which this process itself did not run, which indicates a pause of the whole machine. */
  readonly ownDelayMs: number;
  /**
   * The number of terms in which heartbeats have arrived since the start. A member that loses leadership sends none.
   */
  readonly terms: number;
}

const RESOLUTION_MS = 2;
const NANOSECONDS_PER_MS = 1e6;

const [url = "", headers = "{}"] = process.argv.slice(2);
const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
const terms = new Set<number>();
let lastMs: number | undefined;
let longestGapMs = 0;

get(url, { headers: JSON.parse(headers) as Record<string, string> }, (response) => {
  if (response.statusCode !== 200) throw new Error(`the leader refuses the stream: ${String(response.statusCode)}`);
  const decoder = new MessageDecoder();
  response.on("data", (chunk: Buffer) => {
    for (const message of decoder.push(chunk)) {
      if (message.type !== MessageType.Heartbeat || isLinkHeartbeat(message)) continue;
      if (lastMs === undefined) process.send?.("ready");
      terms.add(message.term);
      endGap();
    }
  });
});

delay.enable();
process.on("message", () => {
  // Count the current gap too, because the next heartbeat may never arrive.
  endGap();
  const ownDelayMs = Math.max(0, delay.max / NANOSECONDS_PER_MS - RESOLUTION_MS);
  process.send?.({ longestGapMs, ownDelayMs, terms: terms.size } satisfies HeartbeatStats);
  longestGapMs = 0;
  delay.reset();
});
process.on("disconnect", () => process.exit());

function endGap(): void {
  const nowMs = performance.now();
  longestGapMs = Math.max(longestGapMs, nowMs - (lastMs ?? nowMs));
  lastMs = nowMs;
}
