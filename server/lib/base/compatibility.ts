import type { MinorVersion } from "./minor-version.ts";

/**
 * The differences between the etcd releases that a member can be compatible with (--compatibility). None of them
 * changes how a log entry affects the state, so members of one cluster may use different modes.
 */
export interface Compatibility {
  /** The version that the member reports. Clients use it to choose features. */
  readonly version: string;
  /** The highest cluster version and storage version that the member supports. */
  readonly release: MinorVersion;
  /** The error to report when a put in a transaction needs an existing key and a lease, and neither exists. */
  readonly txnPutReportsMissing: "key" | "lease";
  readonly authStatusNeedsRoot: boolean;
  /** The text that follows an alarm in the errors of a Status response. */
  readonly alarmSuffix: string;
  /**
   * The error text for a message that cannot be decoded. etcd 3.6 has many such texts, and Kvorum uses the most common
   * one.
   */
  readonly decodeErrorText: string;
  /** The maximum number of concurrent streams on a TLS port that serves both gRPC and HTTP. */
  readonly maxTlsStreams: number;
  /** Matches the names of the flags that this release has removed. */
  readonly removedFlags: RegExp | undefined;
  /**
   * Whether setting both an `experimental-` flag and its new name is an error. Otherwise the new name takes precedence.
   */
  readonly rejectsFlagWithAlias: boolean;
  /** The mutually exclusive bootstrap flags, as the error message lists them. */
  readonly bootstrapFlags: string;
  readonly unsupportedFeatureGates: readonly string[];
  /** Whether the path of a Unix socket may be advertised to clients. */
  readonly canAdvertiseUnixSockets: boolean;
  /** Whether the metrics include the durations of requests and of sending to watchers. */
  readonly hasLatencyMetrics: boolean;
  /** Whether the metrics count reads and writes of the v2 store. */
  readonly hasV2StoreMetrics: boolean;
  /** The name of the field, in the first log line, that holds the local address for outgoing peer connections. */
  readonly localAddressField: string;
  /** Whether the first log line includes the v2 discovery settings. */
  readonly logsV2Discovery: boolean;
  /** Whether a restart logs the Raft log position at which it starts, and the members at that position. */
  readonly logsRestartSnapshot: boolean;
  /** Whether the trace span of a call has child spans for its operations. */
  readonly hasOperationSpans: boolean;
  /**
   * Whether spans name the method and status by OpenTelemetry's original conventions: `rpc.service` and
   * `rpc.grpc.status_code`.
   */
  readonly hasOlderRpcAttributes: boolean;
}

/** The compatibility modes, keyed by the value of --compatibility. */
export const COMPATIBILITIES: Readonly<Record<"3.6" | "3.7", Compatibility>> = {
  "3.6": {
    version: "3.6.18",
    release: { major: 3, minor: 6 },
    txnPutReportsMissing: "key",
    authStatusNeedsRoot: true,
    alarmSuffix: " ",
    decodeErrorText: "unexpected EOF",
    maxTlsStreams: 2 ** 32 - 1,
    removedFlags: undefined,
    rejectsFlagWithAlias: true,
    bootstrapFlags: '"initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"',
    unsupportedFeatureGates: ["FastLeaseKeepAlive", "PriorityRequest"],
    canAdvertiseUnixSockets: false,
    hasLatencyMetrics: false,
    hasV2StoreMetrics: true,
    localAddressField: "experimental-local-address",
    logsV2Discovery: true,
    logsRestartSnapshot: false,
    hasOperationSpans: false,
    hasOlderRpcAttributes: true,
  },
  "3.7": {
    version: "3.7.5",
    release: { major: 3, minor: 7 },
    txnPutReportsMissing: "lease",
    authStatusNeedsRoot: false,
    alarmSuffix: "",
    decodeErrorText: "proto: cannot parse invalid wire-format data",
    maxTlsStreams: 2 ** 31 - 1,
    removedFlags: /^(?:discovery|discovery-proxy)$/,
    rejectsFlagWithAlias: false,
    bootstrapFlags: '"initial-cluster", "discovery-endpoints" or "discovery-srv"',
    unsupportedFeatureGates: [],
    canAdvertiseUnixSockets: true,
    hasLatencyMetrics: true,
    hasV2StoreMetrics: false,
    localAddressField: "local-address",
    logsV2Discovery: false,
    logsRestartSnapshot: true,
    hasOperationSpans: true,
    hasOlderRpcAttributes: false,
  },
};

/** The mode of the command-line tools, and of a member that does not set the flag. */
export const DEFAULT_COMPATIBILITY = COMPATIBILITIES["3.7"];

/** Returns the mode that a value of the flag selects, or the default mode for any other value. */
export function compatibilityNamed(name: string | undefined): Compatibility {
  return Object.entries(COMPATIBILITIES).find(([key]) => key === name)?.[1] ?? DEFAULT_COMPATIBILITY;
}
