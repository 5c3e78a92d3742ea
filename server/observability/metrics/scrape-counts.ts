import type { Registry } from "@prometheus-io/client";
import { registerCallbackMetric } from "./callback-metric.ts";

/** Counts scrapes like Go's promhttp handler. */
export class ScrapeCounts {
  #inFlight = 0;
  #succeeded = 0;
  #failed = 0;

  constructor(registry: Registry) {
    registerCallbackMetric(registry, {
      name: "promhttp_metric_handler_requests_in_flight",
      help: "Current number of scrapes being served.",
      type: "gauge",
      read: () => [{ labels: {}, value: this.#inFlight }],
    });
    registerCallbackMetric(registry, {
      name: "promhttp_metric_handler_requests_total",
      help: "Total number of scrapes by HTTP status code. Unlike Go's handler, Kvorum never responds with 503.",
      type: "counter",
      read: () => [
        { labels: { code: "200" }, value: this.#succeeded },
        { labels: { code: "500" }, value: this.#failed },
        { labels: { code: "503" }, value: 0 },
      ],
    });
  }

  async track<T>(scrape: () => Promise<T>): Promise<T> {
    this.#inFlight++;
    try {
      const result = await scrape();
      this.#succeeded++;
      return result;
    } catch (error) {
      this.#failed++;
      throw error;
    } finally {
      this.#inFlight--;
    }
  }
}
