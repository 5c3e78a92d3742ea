import { Distribution } from "../../lib/base/distribution.ts";
import type { LabeledValue, Metrics } from "../../lib/ports/metrics.ts";
import { ClientVersions } from "./client-versions.ts";

/** A gRPC method whose calls are counted. */
export interface CountedMethod {
  readonly path: string;
  readonly service: string;
  readonly name: string;
  readonly kind: "unary" | "server_streaming" | "bidi_streaming";
}

/** Go's names for the gRPC status codes, indexed by code. */
const CODES = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
] as const;
const [OK, CANCELED] = [0, 1];
const TYPES = { unary: "unary", server_streaming: "server_stream", bidi_streaming: "bidi_stream" } as const;
/** Prometheus's default buckets, which go-grpc-prometheus uses. */
const LATENCY_BUCKETS_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** Streams whose failures etcd counts, by method. */
const STREAM_APIS: Readonly<Record<string, string>> = { Watch: "watch", LeaseKeepAlive: "lease-keepalive" };

/**
 * Records gRPC calls under the metric names of go-grpc-prometheus and etcd, which etcd's alerts and dashboards expect.
 */
export interface CallMetrics {
  /** `clientVersion` is the version that the client reports, if any. */
  onStart(method: CountedMethod, clientVersion?: string): void;
  onEnd(method: CountedMethod, code: number, durationMs: number): void;
  /** Records a received message of this size. `onSent` does the same for a sent one. */
  onReceived(method: CountedMethod, bytes: number): void;
  onSent(method: CountedMethod, bytes: number): void;
}

/**
 * Registers the call metrics. Every method's series exists from the start, so that its first call shows up in a rate.
 * Durations are recorded only if `isExtensive` is set.
 */
export function callMetrics(
  metrics: Metrics,
  methods: readonly CountedMethod[],
  { isExtensive }: { readonly isExtensive: boolean },
): CallMetrics {
  const counts = new Map(methods.map((method) => [method.path, new MethodCounts(method)]));
  const versions = new ClientVersions();
  register(metrics, [...counts.values()], versions, isExtensive);
  return {
    onStart({ path, kind }, clientVersion) {
      const count = counts.get(path);
      if (count) count.started++;
      versions.onCall(kind === "unary" ? "unary" : "stream", clientVersion);
    },
    onEnd({ path }, code, durationMs) {
      const count = counts.get(path);
      if (!count) return;
      count.handled[code] = (count.handled[code] ?? 0) + 1;
      if (isExtensive) count.seconds.observe(durationMs / 1000);
    },
    onReceived({ path }, bytes) {
      const count = counts.get(path);
      if (!count) return;
      count.received++;
      count.receivedBytes += bytes;
    },
    onSent({ path }, bytes) {
      const count = counts.get(path);
      if (!count) return;
      count.sent++;
      count.sentBytes += bytes;
    },
  };
}

/** The counters of one method. They are plain numbers, because every call updates them several times. */
class MethodCounts {
  readonly labels: Readonly<Record<string, string>>;
  /** The labels of `handled`. */
  readonly codeLabels: readonly Readonly<Record<string, string>>[];
  readonly streamApi: string | undefined;
  started = 0;
  /** The number of completed calls, indexed by status code. */
  readonly handled = CODES.map(() => 0);
  received = 0;
  receivedBytes = 0;
  sent = 0;
  sentBytes = 0;
  readonly seconds = new Distribution(LATENCY_BUCKETS_SECONDS);

  constructor({ service, name, kind }: CountedMethod) {
    // Labels are in alphabetical order, here and below, because Go writes them that way and scripts rely on it.
    this.labels = Object.freeze({ grpc_method: name, grpc_service: service, grpc_type: TYPES[kind] });
    this.codeLabels = CODES.map((code) => Object.freeze({ grpc_code: code, ...this.labels }));
    this.streamApi = STREAM_APIS[name];
  }

  /** The number of completed calls whose status is neither OK nor Canceled. */
  get failures(): number {
    return this.handled.reduce((sum, count, code) => (code === OK || code === CANCELED ? sum : sum + count), 0);
  }
}

function register(
  metrics: Metrics,
  methodCounts: readonly MethodCounts[],
  versions: ClientVersions,
  isExtensive: boolean,
): void {
  const perMethod = (read: (count: MethodCounts) => number) => () =>
    methodCounts.map((count) => ({ labels: count.labels, value: read(count) }));
  const sum = (read: (count: MethodCounts) => number) => () =>
    methodCounts.reduce((total, count) => total + read(count), 0);
  const counters: readonly (readonly [string, string, () => number | readonly LabeledValue[]])[] = [
    ["grpc_server_started_total", "Total number of RPCs started on the server.", perMethod(({ started }) => started)],
    [
      "grpc_server_handled_total",
      "Total number of RPCs completed on the server, regardless of success or failure.",
      () => methodCounts.flatMap(handledSamples),
    ],
    [
      "grpc_server_msg_received_total",
      "Total number of RPC stream messages received on the server.",
      perMethod(({ received }) => received),
    ],
    [
      "grpc_server_msg_sent_total",
      "Total number of gRPC stream messages sent by the server.",
      perMethod(({ sent }) => sent),
    ],
    [
      "etcd_network_client_grpc_received_bytes_total",
      "The total number of bytes received from grpc clients.",
      sum(({ receivedBytes }) => receivedBytes),
    ],
    [
      "etcd_network_client_grpc_sent_bytes_total",
      "The total number of bytes sent to grpc clients.",
      sum(({ sentBytes }) => sentBytes),
    ],
    [
      "etcd_network_server_stream_failures_total",
      "The total number of stream failures from the local server.",
      () => methodCounts.flatMap(streamFailureSamples),
    ],
    [
      "etcd_server_client_requests_total",
      "The total number of client requests per client version.",
      () => versions.values,
    ],
  ];
  for (const [name, help, read] of counters) metrics.counterFunc(name, help, read);
  if (!isExtensive) return;
  metrics.histogramFunc(
    "grpc_server_handling_seconds",
    "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
    () => methodCounts.map(({ labels, seconds }) => ({ labels, distribution: seconds })),
  );
}

function handledSamples({ codeLabels, handled }: MethodCounts): readonly LabeledValue[] {
  return codeLabels.map((labels, index) => ({ labels, value: handled[index] ?? 0 }));
}

/**
 * Returns a method's stream failures. The two directions of a stream are not tracked separately, so every failure is
 * reported as a receive failure.
 */
function streamFailureSamples({ streamApi, failures }: MethodCounts): readonly LabeledValue[] {
  if (streamApi === undefined || failures === 0) return [];
  return [{ labels: { API: streamApi, Type: "receive" }, value: failures }];
}
