import { isValidBcryptCost, parseAuthToken } from "./features/auth-token.ts";
import type { AuthTokenConfig } from "./features/auth-token.ts";
import { parseAutoCompaction } from "./features/auto-compaction.ts";
import type { AutoCompaction } from "./features/auto-compaction.ts";
import { openSslCipher } from "./values/cipher-suites.ts";
import type { Config, TlsConfig } from "./config.ts";
import { clusterToken, buildDiscoveryConfig } from "./cluster/discovery.ts";
import { parseInitialCluster } from "./cluster/initial-cluster.ts";
import type { InitialMember } from "./cluster/initial-cluster.ts";
import { parseLogLevel, resolveLogOutputs, parseLogRotation } from "./features/log-settings.ts";
import type { LogFormat, LogRotation } from "./features/log-settings.ts";
import { getOption } from "./flags/options.ts";
import type { OptionName } from "./flags/options.ts";
import { accepted, rejected } from "./parsed.ts";
import type { Parsed } from "./parsed.ts";
import { parseServerUrls } from "./values/server-url.ts";
import type { ServerUrl } from "./values/server-url.ts";
import { filterGatesForRelease } from "./flags/release-flags.ts";
import type { Settings } from "./settings.ts";
import { tlsVersion } from "./values/tls-version.ts";
import { buildTracingConfig } from "./features/tracing.ts";

/**
 * Builds the configuration from validated settings. It can still fail, because the values of some flags, such as
 * --auth-token and --initial-cluster, have their own syntax and are parsed here.
 */
export function buildConfig(settings: Settings, defaultHost: string | undefined): Parsed<Config> {
  const autoCompaction = parseAutoCompaction(
    settings.get("auto-compaction-mode"),
    settings.get("auto-compaction-retention"),
  );
  if (!autoCompaction.ok) return autoCompaction;
  const authToken = parseAuthToken(settings.get("auth-token"));
  if (!authToken.ok) return authToken;
  const logRotation = parseLogRotation(settings);
  if (!logRotation.ok) return logRotation;
  const peerUrls = advertisedUrls(settings, "listen-peer-urls", "initial-advertise-peer-urls", defaultHost);
  const members = parseInitialCluster(initialClusterText(settings, peerUrls));
  if (!members.ok) return rejected(`error setting up initial cluster: ${members.reason}`);
  return accepted(
    Object.freeze({
      ...memberSection(settings),
      ...addressSection(settings, defaultHost),
      ...membershipSection(settings, peerUrls, members.value),
      ...limitsSection(settings),
      ...backgroundWorkSection(settings, autoCompaction.value),
      ...observabilitySection(settings, logRotation.value),
      clientTls: buildTlsConfig(settings, ""),
      peerTls: buildTlsConfig(settings, "peer-"),
      selfSignedCertValidityYears: settings.get("self-signed-cert-validity") || 1,
      ...authSection(settings, authToken.value),
    }),
  );
}

function memberSection(settings: Settings) {
  const name = settings.get("name");
  return {
    name,
    dataDir: settings.get("data-dir") || `${name}.etcd`,
    walDir: settings.get("wal-dir") || undefined,
    compatibility: settings.compatibility,
    keepsClusterVersion: !settings.isSet("compatibility"),
    convertsEtcdData: settings.get("convert-etcd-data"),
    dropsV2Data: settings.get("v2-deprecation") === "write-only-skip-check",
    checksDataDir: settings.get("check-data-dir"),
    unsafeNoFsync: settings.get("unsafe-no-fsync"),
    bootstrapDefragThresholdMegabytes: settings.get("bootstrap-defrag-threshold-megabytes"),
    snapshotCount: settings.get("snapshot-count"),
    snapshotCatchupEntries: settings.get("snapshot-catchup-entries"),
    heartbeatIntervalMs: settings.get("heartbeat-interval"),
    electionTimeoutMs: settings.get("election-timeout"),
    preVote: settings.get("pre-vote"),
  };
}

function addressSection(settings: Settings, defaultHost: string | undefined) {
  return {
    listenPeerUrls: listenUrls(settings, "listen-peer-urls"),
    listenClientUrls: listenUrls(settings, "listen-client-urls"),
    listenClientHttpUrls: listenUrls(settings, "listen-client-http-urls"),
    listenMetricsUrls: listenUrls(settings, "listen-metrics-urls"),
    advertiseClientUrls: advertisedUrls(settings, "listen-client-urls", "advertise-client-urls", defaultHost),
  };
}

function listenUrls(
  settings: Settings,
  flag: "listen-peer-urls" | "listen-client-urls" | "listen-client-http-urls" | "listen-metrics-urls",
): readonly ServerUrl[] {
  const urls = settings.get(flag);
  if (!settings.get("socket-reuse-port")) return urls;
  return urls.map((url) => ("host" in url ? { ...url, reusePort: true } : url));
}

function membershipSection(settings: Settings, peerUrls: readonly ServerUrl[], members: readonly InitialMember[]) {
  const discovery = buildDiscoveryConfig(settings);
  return {
    initialAdvertisePeerUrls: peerUrls,
    discovery,
    initialCluster: discovery === undefined ? members : [{ name: settings.get("name"), peerUrls }],
    initialClusterState:
      settings.get("initial-cluster-state") === "existing" ? ("existing" as const) : ("new" as const),
    initialClusterToken: clusterToken(discovery, settings),
    strictReconfigCheck: settings.get("strict-reconfig-check"),
    forceNewCluster: settings.get("force-new-cluster"),
    maxLearners: settings.get("max-learners"),
  };
}

function limitsSection(settings: Settings) {
  return {
    quotaBackendBytes: settings.get("quota-backend-bytes"),
    policyFile: settings.get("policy-file") || undefined,
    ioThreads: settings.get("io-threads"),
    valueCacheBytes: settings.get("value-cache-bytes"),
    backendBatchIntervalMs: settings.get("backend-batch-interval"),
    backendBatchLimit: settings.get("backend-batch-limit"),
    maxTxnOps: settings.get("max-txn-ops"),
    maxRequestBytes: settings.get("max-request-bytes"),
    maxConcurrentStreams: settings.get("max-concurrent-streams"),
    grpcKeepaliveMinTimeMs: settings.get("grpc-keepalive-min-time"),
    grpcKeepaliveIntervalMs: settings.get("grpc-keepalive-interval"),
    grpcKeepaliveTimeoutMs: settings.get("grpc-keepalive-timeout"),
    enableGrpcGateway: settings.get("enable-grpc-gateway"),
    cors: settings.get("cors"),
    hostWhitelist: settings.get("host-whitelist"),
  };
}

function backgroundWorkSection(settings: Settings, autoCompaction: AutoCompaction) {
  return {
    autoCompaction: Object.freeze(autoCompaction),
    compactionBatchLimit: settings.get("compaction-batch-limit"),
    compactionSleepIntervalMs: settings.get("compaction-sleep-interval"),
    watchProgressNotifyIntervalMs: settings.get("watch-progress-notify-interval"),
    corruptCheckTimeMs: settings.get("corrupt-check-time"),
    compactHashCheckTimeMs: settings.get("compact-hash-check-time"),
    downgradeCheckTimeMs: settings.get("downgrade-check-time"),
    featureGates: filterGatesForRelease(settings.get("feature-gates"), settings.compatibility),
  };
}

function authSection(settings: Settings, authToken: AuthTokenConfig) {
  const cost = settings.get("bcrypt-cost");
  return {
    authToken: Object.freeze(authToken),
    authTokenTtlSeconds: settings.get("auth-token-ttl"),
    bcryptCost: isValidBcryptCost(cost) ? cost : settings.getDefault("bcrypt-cost"),
  };
}

function observabilitySection(settings: Settings, logRotation: LogRotation | undefined) {
  return {
    metrics: settings.get("metrics") === "extensive" ? ("extensive" as const) : ("basic" as const),
    enablePprof: settings.get("enable-pprof"),
    logLevel: parseLogLevel(settings) ?? "info",
    logFormat: (settings.get("log-format") || "json") as LogFormat,
    logOutputs: resolveLogOutputs(settings),
    logRotation,
    auditLogFile: settings.get("audit-log-file") || undefined,
    warningApplyDurationMs: settings.get("warning-apply-duration"),
    warningUnaryRequestDurationMs: settings.get("warning-unary-request-duration"),
    tracing: buildTracingConfig(settings),
  };
}

function buildTlsConfig(settings: Settings, flagPrefix: "" | "peer-"): TlsConfig {
  const certFile = settings.get(`${flagPrefix}cert-file`) || undefined;
  return Object.freeze({
    certFile,
    keyFile: settings.get(`${flagPrefix}key-file`) || undefined,
    clientCertFile: settings.get(`${flagPrefix}client-cert-file`) || undefined,
    clientKeyFile: settings.get(`${flagPrefix}client-key-file`) || undefined,
    trustedCaFile: settings.get(`${flagPrefix}trusted-ca-file`) || undefined,
    clientCertAuth: settings.get(`${flagPrefix}client-cert-auth`),
    autoTls: settings.get(`${flagPrefix}auto-tls`) && certFile === undefined,
    crlFile: settings.get(flagPrefix === "" ? "client-crl-file" : "peer-crl-file") || undefined,
    allowedCommonNames: flagPrefix === "" ? [] : settings.get("peer-cert-allowed-cn"),
    allowedHostnames: settings.get(flagPrefix === "" ? "client-cert-allowed-hostname" : "peer-cert-allowed-hostname"),
    checksCallerAddress: flagPrefix === "peer-" && !settings.get("peer-skip-client-san-verification"),
    minVersion: tlsVersion(settings.get("tls-min-version")),
    maxVersion: tlsVersion(settings.get("tls-max-version")),
    ciphers: settings.get("cipher-suites").flatMap((name) => openSslCipher(name) ?? []),
  });
}

/**
 * Returns the URLs to advertise. A member that listens on 0.0.0.0 but advertises the default, localhost, would be
 * unreachable from other machines. In that case this returns the machine's default address with the listen port.
 */
function advertisedUrls(
  settings: Settings,
  listenFlag: "listen-peer-urls" | "listen-client-urls",
  advertiseFlag: "initial-advertise-peer-urls" | "advertise-client-urls",
  defaultHost: string | undefined,
): readonly ServerUrl[] {
  const urls = settings.get(advertiseFlag);
  const [url] = urls;
  const [listen] = settings.get(listenFlag);
  const isDefault = urls.length === 1 && url?.text === defaultText(advertiseFlag);
  if (!isDefault || defaultHost === undefined || listen === undefined || !("host" in listen)) return urls;
  if (listen.host !== "0.0.0.0") return urls;
  const host = defaultHost.includes(":") ? `[${defaultHost}]` : defaultHost;
  const parsed = parseServerUrls(`${url.scheme}://${host}:${listen.port}`);
  return parsed.ok ? parsed.value : urls;
}

/**
 * Returns the value of --initial-cluster. If the user has changed --name but not --initial-cluster, returns a cluster
 * that contains only this member, under its configured name.
 */
function initialClusterText(settings: Settings, peerUrls: readonly ServerUrl[]): string {
  const text = settings.get("initial-cluster");
  const name = settings.get("name");
  if (name === defaultText("name") || text !== defaultText("initial-cluster")) return text;
  return peerUrls.map((url) => `${name}=${url.text}`).join(",");
}

function defaultText(name: OptionName): string {
  return getOption(name).default;
}
