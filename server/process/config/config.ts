import type { Compatibility } from "../../lib/base/compatibility.ts";
import type { AuthTokenConfig } from "./features/auth-token.ts";
import type { AutoCompaction } from "./features/auto-compaction.ts";
import type { Discovery } from "./cluster/discovery.ts";
import type { FeatureGates } from "./flags/feature-gates.ts";
import type { InitialMember } from "./cluster/initial-cluster.ts";
import type { LogFormat, LogLevel, LogRotation } from "./features/log-settings.ts";
import type { ServerUrl } from "./values/server-url.ts";
import type { TlsVersion } from "./values/tls-version.ts";

/** The TLS settings for either client or peer connections. */
export interface TlsConfig {
  /** The certificate that the server presents. It is always set together with `keyFile`. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** The certificate that the server presents when it acts as a client. Defaults to `certFile`. */
  readonly clientCertFile: string | undefined;
  readonly clientKeyFile: string | undefined;
  readonly trustedCaFile: string | undefined;
  /** Whether clients must present a certificate. */
  readonly clientCertAuth: boolean;
  /** Whether to generate a self-signed certificate. It is false if `certFile` is set. */
  readonly autoTls: boolean;
  /** The revocation list. Certificates on it are rejected even if the CA signed them. */
  readonly crlFile: string | undefined;
  /** The common names that the other side's certificate may have. An empty list allows any name. */
  readonly allowedCommonNames: readonly string[];
  /** The other side's certificate must be valid for one of these hosts. An empty list allows any host. */
  readonly allowedHostnames: readonly string[];
  /** Whether a client's certificate must be valid for the address that the client connects from. */
  readonly checksCallerAddress: boolean;
  readonly minVersion: TlsVersion | undefined;
  readonly maxVersion: TlsVersion | undefined;
  /** The OpenSSL names of the cipher suites to offer. An empty list selects Go's default suites. */
  readonly ciphers: readonly string[];
}

/** A member's startup configuration. It is validated, complete and frozen. */
export interface Config {
  readonly name: string;
  readonly dataDir: string;
  readonly walDir: string | undefined;
  /** Whether to skip fsync. A power failure can then lose acknowledged writes. */
  readonly unsafeNoFsync: boolean;
  readonly compatibility: Compatibility;
  /** Whether the mode is only the default, which is no request to upgrade an existing cluster. */
  readonly keepsClusterVersion: boolean;
  readonly convertsEtcdData: boolean;
  /** Whether a conversion drops the v2 data of etcd 3.5, instead of refusing it. */
  readonly dropsV2Data: boolean;
  /** Whether to check the data directory and exit, instead of starting a member. */
  readonly checksDataDir: boolean;
  /**
   * The member defragments at startup if that frees at least this many megabytes. 0 disables defragmentation at
   * startup.
   */
  readonly bootstrapDefragThresholdMegabytes: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly preVote: boolean;

  readonly listenPeerUrls: readonly ServerUrl[];
  readonly listenClientUrls: readonly ServerUrl[];
  /** Separate URLs for HTTP clients. If this list is empty, `listenClientUrls` serve HTTP as well as gRPC. */
  readonly listenClientHttpUrls: readonly ServerUrl[];
  readonly listenMetricsUrls: readonly ServerUrl[];
  readonly advertiseClientUrls: readonly ServerUrl[];
  readonly initialAdvertisePeerUrls: readonly ServerUrl[];

  readonly initialCluster: readonly InitialMember[];
  /**
   * How to discover the initial members. If this is set, `initialCluster` contains only this member until discovery
   * finishes.
   */
  readonly discovery: Discovery | undefined;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  readonly strictReconfigCheck: boolean;
  /** Whether to create a one-member cluster from the data in the data directory. */
  readonly forceNewCluster: boolean;
  readonly maxLearners: number;

  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig;
  readonly selfSignedCertValidityYears: number;

  /**
   * The database size quota, exactly as the flag sets it. 0 means the default of 2 GiB, and a negative number means no
   * limit.
   */
  readonly quotaBackendBytes: number;
  /** The file with the tenants' limits and the audit rules. */
  readonly policyFile: string | undefined;
  readonly ioThreads: number;
  /** For this field and the next two, 0 selects the default. */
  readonly valueCacheBytes: number;
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepaliveMinTimeMs: number;
  readonly grpcKeepaliveIntervalMs: number;
  readonly grpcKeepaliveTimeoutMs: number;
  readonly enableGrpcGateway: boolean;
  /** The origins from which browsers may send requests. A list that is empty or contains `*` allows any origin. */
  readonly cors: readonly string[];
  /** The host names that HTTP requests without TLS may use. A list that is empty or contains `*` allows any name. */
  readonly hostWhitelist: readonly string[];

  readonly autoCompaction: AutoCompaction;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  readonly watchProgressNotifyIntervalMs: number;
  readonly corruptCheckTimeMs: number;
  readonly compactHashCheckTimeMs: number;
  readonly downgradeCheckTimeMs: number;
  readonly featureGates: FeatureGates;

  readonly authToken: AuthTokenConfig;
  readonly authTokenTtlSeconds: number;
  readonly bcryptCost: number;

  readonly metrics: "basic" | "extensive";
  readonly enablePprof: boolean;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  /** `stderr`, `stdout` or the path of a file. */
  readonly logOutputs: readonly string[];
  /** The rotation settings for the single file in `logOutputs`. Undefined if rotation is disabled. */
  readonly logRotation: LogRotation | undefined;
  /** The file for audit lines. Undefined selects standard output. */
  readonly auditLogFile: string | undefined;
  readonly warningApplyDurationMs: number;
  readonly warningUnaryRequestDurationMs: number;
  readonly tracing: TracingConfig | undefined;
}

/** The settings for distributed tracing. */
export interface TracingConfig {
  readonly address: string;
  readonly serviceName: string;
  readonly instanceId: string;
  /** The fraction of calls to trace, from 0 to 1. */
  readonly samplingRatio: number;
}
