import { seriesValue } from "../../operator/types/metrics-text.ts";

/** How late the event loop of a server was, in milliseconds, since the last time that its metrics were read. */
export interface EventLoopDelay {
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** Reads a server's event-loop delay from /metrics; undefined if it has none (as etcd). */
export async function eventLoopDelay(clientUrl: string): Promise<EventLoopDelay | undefined> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  const valueMs = (quantile: string): number | undefined => {
    const seconds = seriesValue(text, `kvorum_event_loop_delay_seconds{quantile="${quantile}"}`);
    return seconds === undefined ? undefined : seconds * 1000;
  };
  const p999Ms = valueMs("0.999");
  const maxMs = valueMs("1");
  return p999Ms === undefined || maxMs === undefined ? undefined : { p999Ms, maxMs };
}
