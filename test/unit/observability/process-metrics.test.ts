import { Registry } from "@prometheus-io/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { collectProcessMetrics } from "../../../server/observability/process-metrics.ts";

test("the process metrics wake no idle process, and omit the metrics that would need that", () => {
  const setInterval = vi.spyOn(globalThis, "setInterval");
  onTestFinished(() => setInterval.mockRestore());
  const registry = new Registry();
  collectProcessMetrics(registry);
  expect(setInterval.mock.calls.map(([, delayMs]) => delayMs).filter((delayMs) => delayMs < 3_600_000)).toEqual([]);
  const names = registry.getMetricsAsArray().map(({ name }) => name);
  expect(names.filter((name) => name.startsWith("nodejs_eventloop_"))).toEqual(["nodejs_eventloop_lag_seconds"]);
});
