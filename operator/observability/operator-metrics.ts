import type { CounterMetric, GaugeMetric, HistogramMetric, Registry } from "./registry.ts";

const DURATION_BUCKETS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];

/** A completed request to the API server. */
export interface CompletedApiCall {
  readonly verb: string;
  readonly resource: string;
  readonly code: string;
  readonly durationMs: number;
}

/**
 * Receives the events of one controller's work queue. The metrics use controller-runtime's names where it has an
 * equivalent.
 */
export interface ControllerObserver {
  added(): void;
  depth(keys: number): void;
  started(waitedMs: number): void;
  finished(workedMs: number, result: "success" | "requeued" | "error"): void;
  retried(): void;
}

/** The operator's metrics about itself. */
export class OperatorMetrics {
  readonly #calls: CounterMetric;
  readonly #callSeconds: HistogramMetric;
  readonly #leader: GaugeMetric;
  readonly #depth: GaugeMetric;
  readonly #adds: CounterMetric;
  readonly #retries: CounterMetric;
  readonly #queueWaitSeconds: HistogramMetric;
  readonly #reconciles: CounterMetric;
  readonly #errors: CounterMetric;
  readonly #reconcileSeconds: HistogramMetric;
  readonly #watchProblems: CounterMetric;

  constructor(registry: Registry) {
    this.#calls = registry.counter(
      "kvorum_operator_api_calls_total",
      "Number of requests to the Kubernetes API server. The code is the HTTP status, or the error if there was no response.",
      ["verb", "resource", "code"],
    );
    this.#callSeconds = registry.histogram(
      "kvorum_operator_api_call_duration_seconds",
      "Duration of requests to the Kubernetes API server. For a watch, the time until it was established.",
      DURATION_BUCKETS_SECONDS,
      ["verb", "resource"],
    );
    this.#leader = registry.gauge("kvorum_operator_leader", "1 if this operator is the leader.");
    this.#leader.set(0);
    const queueLabelNames = ["name"];
    this.#depth = registry.gauge("workqueue_depth", "Number of keys in the work queue.", queueLabelNames);
    this.#adds = registry.counter("workqueue_adds_total", "Number of keys added to the work queue.", queueLabelNames);
    this.#retries = registry.counter(
      "workqueue_retries_total",
      "Number of keys requeued after a failure.",
      queueLabelNames,
    );
    this.#queueWaitSeconds = registry.histogram(
      "workqueue_queue_duration_seconds",
      "Time that keys spent in the work queue.",
      DURATION_BUCKETS_SECONDS,
      queueLabelNames,
    );
    const controllerLabelNames = ["controller"];
    this.#reconciles = registry.counter(
      "kvorum_operator_reconcile_total",
      "Number of reconciles by result: success, requeued or error.",
      ["controller", "result"],
    );
    this.#errors = registry.counter(
      "kvorum_operator_reconcile_errors_total",
      "Number of failed reconciles.",
      controllerLabelNames,
    );
    this.#reconcileSeconds = registry.histogram(
      "kvorum_operator_reconcile_duration_seconds",
      "Duration of reconciles.",
      DURATION_BUCKETS_SECONDS,
      controllerLabelNames,
    );
    this.#watchProblems = registry.counter(
      "kvorum_operator_watch_problems_total",
      "Number of lists and watches that were restarted after a failure or a timeout.",
      ["resource"],
    );
  }

  /** Records a completed request to the API server. */
  recordApiCall({ verb, resource, code, durationMs }: CompletedApiCall): void {
    this.#calls.add(1, { verb, resource, code });
    this.#callSeconds.observe(durationMs / 1000, { verb, resource });
  }

  /** Counts a list or watch that has to be restarted. */
  recordWatchProblem(resource: string): void {
    this.#watchProblems.add(1, { resource });
  }

  /** Records whether this operator is the leader. */
  setLeader(isLeader: boolean): void {
    this.#leader.set(isLeader ? 1 : 0);
  }

  /** Returns the observer to which a controller's work queue reports its events. */
  controller(name: string): ControllerObserver {
    const queueLabels = { name };
    const controllerLabels = { controller: name };
    this.#depth.set(0, queueLabels);
    this.#errors.add(0, controllerLabels);
    return {
      added: () => this.#adds.add(1, queueLabels),
      depth: (keys) => this.#depth.set(keys, queueLabels),
      started: (waitedMs) => this.#queueWaitSeconds.observe(waitedMs / 1000, queueLabels),
      finished: (workedMs, result) => {
        this.#reconciles.add(1, { controller: name, result });
        if (result === "error") this.#errors.add(1, controllerLabels);
        this.#reconcileSeconds.observe(workedMs / 1000, controllerLabels);
      },
      retried: () => this.#retries.add(1, queueLabels),
    };
  }
}
