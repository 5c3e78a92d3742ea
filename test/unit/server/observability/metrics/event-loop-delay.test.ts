import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { sampleLines } from "#/operator/types/metrics-text.ts";
import { observeEventLoopDelay } from "#/server/observability/metrics/event-loop-delay.ts";
import { prometheusMetrics } from "#/server/observability/metrics/prometheus-metrics.ts";

const BLOCKED_MS = 300;

test("reports one long event-loop iteration among thousands of short ones, and resets after a scrape", async () => {
  const metrics = prometheusMetrics();
  observeEventLoopDelay(metrics);
  const delaysMs = async (): Promise<readonly number[]> => {
    const { text } = await metrics.text();
    return sampleLines(text)
      .filter(({ name }) => name === "kvorum_event_loop_delay_seconds")
      .map(({ value }) => 1000 * value);
  };
  await nextIteration();
  const endMs = performance.now() + BLOCKED_MS;
  while (performance.now() < endMs);
  for (let i = 0; i < 5000; i++) await nextIteration();
  const [p999Ms, maxMs] = await delaysMs();
  expect(p999Ms).toBeGreaterThan(0.9 * BLOCKED_MS);
  expect(maxMs).toBeGreaterThan(0.9 * BLOCKED_MS);
  await nextIteration();
  // A maximum that was not reset would be reported again, to the nanosecond.
  expect(await delaysMs()).not.toContain(maxMs);
});

test("omits the default event-loop lag metrics, whose timer would wake an idle process", async () => {
  const { text } = await prometheusMetrics().text();
  expect(text).toContain("process_cpu_seconds_total");
  expect(text).not.toMatch(/nodejs_eventloop_lag_[a-z0-9]+_seconds /);
});

test("the seven nodejs_eventloop_lag metrics come from the same measurement", async () => {
  const metrics = prometheusMetrics();
  observeEventLoopDelay(metrics);
  for (let i = 0; i < 100; i++) await nextIteration();
  const { text } = await metrics.text();
  const lines = text.matchAll(/^nodejs_eventloop_lag_([a-z0-9]+)_seconds (.*)$/gm);
  const lag = new Map(Array.from(lines, ([, statistic, value]) => [statistic, Number(value)]));
  expect([...lag.keys()]).toEqual(["min", "max", "mean", "stddev", "p50", "p90", "p99"]);
  const ascending = ["min", "p50", "p90", "p99", "max"].map((statistic) => lag.get(statistic) ?? NaN);
  expect(ascending).toEqual(ascending.toSorted((a, b) => a - b));
  expect(lag.get("mean")).toBeGreaterThan(0);
  expect(text).toContain(`kvorum_event_loop_delay_seconds{quantile="1"} ${String(lag.get("max"))}\n`);
});
