import type { Node } from "../../../member/assembly/node.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows, seriesIfObserved } from "./metric-rows.ts";

const SEND_LOOP = "etcd_debugging_server_watch_send_loop";

/** Registers the latency histograms that etcd 3.7 added, for requests and for sending watch responses. */
export function registerLatencyMetrics({ stats: { requests, watchSending } }: Node, metrics: Metrics): void {
  metrics.histogramFunc("etcd_server_request_duration_seconds", "Duration of requests, by type.", () =>
    requests.all.flatMap(({ operation: type, succeeded, failed }) => [
      ...seriesIfObserved({ success: "true", type }, succeeded),
      ...seriesIfObserved({ success: "false", type }, failed),
    ]),
  );
  const { eventsSeconds, perEventSeconds, controlSeconds, progressSeconds } = watchSending;
  registerRows(metrics, {
    histograms: [
      [`${SEND_LOOP}_watch_stream_duration_seconds`, "Time to send a batch of watch events.", eventsSeconds],
      [
        `${SEND_LOOP}_watch_stream_duration_per_event_seconds`,
        "Time to send a batch of watch events, divided by the number of events.",
        perEventSeconds,
      ],
      [`${SEND_LOOP}_control_stream_duration_seconds`, "Time to send a watch response without events.", controlSeconds],
      [`${SEND_LOOP}_progress_duration_seconds`, "Time to send one round of progress notifications.", progressSeconds],
    ],
  });
}
