import { seriesValue } from "#/operator/types/metrics-text.ts";

/** A server's event-loop delay, in milliseconds, since its metrics were last read. */
export interface EventLoopDelay {
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** Reads a server's event-loop delay from /metrics. Returns undefined if the server lacks that metric, as etcd does. */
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
