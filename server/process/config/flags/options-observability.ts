import type { Option } from "./option.ts";

/** Flags for profiling and metrics. */
export const MONITORING_OPTIONS = [
  {
    name: "enable-pprof",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Serve CPU and heap profiles under /debug/pprof/ on the client URLs. --log-level=debug does so too.",
  },
  {
    name: "metrics",
    kind: "string",
    default: "basic",
    status: "works",
    help: 'Level of detail of the metrics: "basic", or "extensive" to add a latency histogram for each RPC.',
  },
  {
    name: "listen-metrics-urls",
    kind: "urls",
    default: "",
    status: "works",
    help:
      "Additional URLs that serve /metrics, /health, /livez and /readyz, for " +
      "example for probes without a client certificate.",
  },
] as const satisfies readonly Option[];

/** Flags for the log's level, format and destinations. */
export const LOGGING_OPTIONS = [
  { name: "logger", kind: "string", default: "zap", status: "works", help: 'Logger to use. Only "zap" is supported.' },
  {
    name: "log-outputs",
    kind: "strings",
    default: "default",
    status: "works",
    help: 'Comma-separated destinations of the log: "stderr", "stdout", "default" (stderr), "systemd/journal", or a file\'s path or URL.',
  },
  {
    name: "log-level",
    kind: "string",
    default: "info",
    status: "works",
    help: "Minimum level to log: debug, info, warn, error, panic or fatal.",
  },
  {
    name: "log-format",
    kind: "string",
    default: "json",
    status: "works",
    help: 'Format of the log: "json", or "console" for human-readable lines.',
  },
  {
    name: "enable-log-rotation",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Rotate the log file that is set in --log-outputs.",
  },
  {
    name: "log-rotation-config-json",
    kind: "string",
    default: '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    status: "works",
    help:
      "Log rotation settings as JSON: maxsize (megabytes), maxage (days to keep), " +
      "maxbackups (files to keep), localtime and compress.",
  },
  {
    name: "audit-log-file",
    kind: "string",
    default: "",
    status: "works",
    help:
      "The file for the lines that the audit rules of --policy-file select, instead of standard output. The member " +
      "opens it again after another program has rotated it.",
  },
  {
    name: "warning-unary-request-duration",
    kind: "duration",
    default: "300ms",
    status: "works",
    help: "Log a warning for a request that takes longer than this.",
  },
] as const satisfies readonly Option[];

/** Flags for distributed tracing. */
export const TRACING_OPTIONS = [
  {
    name: "enable-distributed-tracing",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Send OpenTelemetry spans to a collector.",
  },
  {
    name: "distributed-tracing-address",
    kind: "string",
    default: "localhost:4317",
    status: "works",
    help: "Address of the OpenTelemetry collector (OTLP over gRPC).",
  },
  {
    name: "distributed-tracing-service-name",
    kind: "string",
    default: "etcd",
    status: "works",
    help: "Service name in the spans. Use the same name for all members.",
  },
  {
    name: "distributed-tracing-instance-id",
    kind: "string",
    default: "",
    status: "works",
    help: "Instance ID in the spans. Use a different ID for each member.",
  },
  {
    name: "distributed-tracing-sampling-rate",
    kind: "int",
    default: "0",
    status: "works",
    help: "Number of calls to trace per million. A caller's own sampling decision takes precedence.",
  },
] as const satisfies readonly Option[];
