import { expect, test } from "vitest";
import { prometheusMetrics } from "#/server/observability/metrics/prometheus-metrics.ts";

const scrapeLines = async (metrics: ReturnType<typeof prometheusMetrics>) => (await metrics.text()).text.split("\n");

test("reads current values at each scrape and escapes labels", async () => {
  const metrics = prometheusMetrics();
  let value = 1;
  metrics.counterFunc("c_total", "A counter.", () => value);
  metrics.gaugeFunc("g", "A gauge.", () => [{ labels: { name: 'a"b\\c\nd' }, value }]);
  expect(await scrapeLines(metrics)).toContain("c_total 1");
  value = 2;
  const lines = await scrapeLines(metrics);
  expect(lines).toContain("# TYPE c_total counter");
  expect(lines).toContain("c_total 2");
  expect(lines).toContain(String.raw`g{name="a\"b\\c\nd"} 2`);
});

test("counts completed scrapes and reports the current one as in flight", async () => {
  const metrics = prometheusMetrics();
  await metrics.text();
  const lines = await scrapeLines(metrics);
  expect(lines).toContain("promhttp_metric_handler_requests_in_flight 1");
  expect(lines).toContain('promhttp_metric_handler_requests_total{code="200"} 1');
});

test("rejects a duplicate metric name", () => {
  const metrics = prometheusMetrics();
  metrics.gaugeFunc("g", "A gauge.", () => 1);
  expect(() => metrics.counterFunc("g", "Another.", () => 1)).toThrow("already been registered");
});

test("exports runtime metrics under Go's names", async () => {
  const lines = await scrapeLines(prometheusMetrics());
  expect(lines).toContain(`go_info{version="node ${process.version}"} 1`);
  const allocated = lines.find((line) => line.startsWith("go_memstats_heap_alloc_bytes "));
  expect(Number(allocated?.split(" ")[1])).toBeGreaterThan(1_000_000);
});
