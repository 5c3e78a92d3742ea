import { get } from "node:http";
import { text } from "node:stream/consumers";
import { seriesValue } from "../../types/metrics-text.ts";
import { PORTS } from "../../types/names.ts";
import type { MemberPod, Session } from "../session.ts";
import { forwardPorts } from "./port-forward.ts";

const SCRAPE_TIMEOUT_MS = 5000;

/**
 * Each member's metrics in the Prometheus text format, by pod name, and the errors for the members that could not be
 * scraped.
 */
export interface Scrapes {
  readonly texts: ReadonlyMap<string, string>;
  readonly failures: readonly string[];
}

/** Reads the metrics of all running members concurrently. The metrics port needs no certificate. */
export async function scrapeMembers(session: Session, pods: readonly MemberPod[]): Promise<Scrapes> {
  using forwards = await forwardPorts(session, pods, PORTS.metrics);
  const [texts, failures] = [new Map<string, string>(), [...forwards.failures]];
  await Promise.all(
    forwards.open.map(async ({ pod: { metadata }, port }) => {
      await scrape(port).then(
        (metrics) => texts.set(metadata.name, metrics),
        (error: unknown) => failures.push(`cannot read the metrics of ${metadata.name}: ${(error as Error).message}`),
      );
    }),
  );
  return { texts, failures };
}

/** Returns the value of a metric that has no labels. */
export function metricValue(metrics: string | undefined, name: string): number | undefined {
  return seriesValue(metrics ?? "", name);
}

function scrape(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(SCRAPE_TIMEOUT_MS);
    get({ host: "127.0.0.1", port, path: "/metrics", agent: false, signal }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`HTTP status ${String(response.statusCode)}`));
      text(response).then(resolve, reject);
    }).once("error", reject);
  });
}
