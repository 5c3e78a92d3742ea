import type { MinorVersion } from "./minor-version.ts";

/**
 * All that differs between the releases of etcd that a member can stand in for (--compatibility). None of it changes what an entry of
 * the log does to the state, so members of one cluster may differ.
 */
export interface Compatibility {
  /** What the member says that it is; clients choose features by it. */
  readonly version: string;
  /** The highest cluster version and storage version that it works with. */
  readonly release: MinorVersion;
  /** Whether a keys-only range tells the keys' leases. One that is sorted by value always does. */
  readonly keysOnlyHasLease: boolean;
  /** What a put in a txn is refused for when neither its key nor its lease exists. */
  readonly txnPutReportsMissing: "key" | "lease";
  readonly authStatusNeedsRoot: boolean;
  /** What follows an alarm in the errors of Status. */
  readonly alarmSuffix: string;
  /** Why bytes are no message. Go has many texts for that in 3.6; this is the most common. */
  readonly unreadableText: string;
  /** The most streams at a time that a port with TLS for both calls and HTTP offers. */
  readonly maxTlsStreams: number;
  readonly removedFlags: RegExp | undefined;
  /** Whether an `experimental-` flag beside its new name is refused. Otherwise the new name wins. */
  readonly refusesBothNames: boolean;
  /** Of which only one may be given, as a refusal names them. */
  readonly bootstrapFlags: string;
  readonly unknownGates: readonly string[];
  /** Whether the path of a Unix socket may be advertised to clients. */
  readonly advertisesSockets: boolean;
  /** Whether the metrics have the durations of requests and of sending to watchers. */
  readonly hasLatencyMetrics: boolean;
  /** Whether they count reads and writes of the 2.x store. */
  readonly hasV2StoreMetrics: boolean;
  /** The field of the log's first line with the address from which peers are called. */
  readonly localAddressField: string;
  /** Whether that line has the settings of v2 discovery. */
  readonly logsV2Discovery: boolean;
  /** Whether a restart logs where in the log raft begins, and with which members. */
  readonly logsRestartSnapshot: boolean;
  /** Whether the span of a call has spans of its operations within it. */
  readonly hasOperationSpans: boolean;
  /** Whether it names method and status as OpenTelemetry's conventions did at first: `rpc.service`, `rpc.grpc.status_code`. */
  readonly hasOlderRpcAttributes: boolean;
}

/** By the value of the flag. */
export const COMPATIBILITIES: Readonly<Record<"3.6" | "3.7", Compatibility>> = {
  "3.6": {
    version: "3.6.16",
    release: { major: 3, minor: 6 },
    keysOnlyHasLease: true,
    txnPutReportsMissing: "key",
    authStatusNeedsRoot: true,
    alarmSuffix: " ",
    unreadableText: "unexpected EOF",
    maxTlsStreams: 2 ** 32 - 1,
    removedFlags: undefined,
    refusesBothNames: true,
    bootstrapFlags: '"initial-cluster", "discovery", "discovery-endpoints" or "discovery-srv"',
    unknownGates: ["FastLeaseKeepAlive", "PriorityRequest"],
    advertisesSockets: false,
    hasLatencyMetrics: false,
    hasV2StoreMetrics: true,
    localAddressField: "experimental-local-address",
    logsV2Discovery: true,
    logsRestartSnapshot: false,
    hasOperationSpans: false,
    hasOlderRpcAttributes: true,
  },
  "3.7": {
    version: "3.7.4",
    release: { major: 3, minor: 7 },
    keysOnlyHasLease: false,
    txnPutReportsMissing: "lease",
    authStatusNeedsRoot: false,
    alarmSuffix: "",
    unreadableText: "proto: cannot parse invalid wire-format data",
    maxTlsStreams: 2 ** 31 - 1,
    removedFlags: /^(?:discovery|discovery-proxy)$/,
    refusesBothNames: false,
    bootstrapFlags: '"initial-cluster", "discovery-endpoints" or "discovery-srv"',
    unknownGates: [],
    advertisesSockets: true,
    hasLatencyMetrics: true,
    hasV2StoreMetrics: false,
    localAddressField: "local-address",
    logsV2Discovery: false,
    logsRestartSnapshot: true,
    hasOperationSpans: true,
    hasOlderRpcAttributes: false,
  },
};

/** Of a member without the flag, and of the tools. */
export const DEFAULT_COMPATIBILITY = COMPATIBILITIES["3.7"];

/** The one that the flag names; the default for any other text. */
export function compatibilityNamed(name: string | undefined): Compatibility {
  return Object.entries(COMPATIBILITIES).find(([key]) => key === name)?.[1] ?? DEFAULT_COMPATIBILITY;
}
