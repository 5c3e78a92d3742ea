import { openSslCipher } from "../values/cipher-suites.ts";
import { validateDiscovery } from "../cluster/discovery.ts";
import { validateLogOutputs, parseLogLevel } from "../features/log-settings.ts";
import { isIpAddress, isTlsUrl, splitHostPort } from "../values/server-url.ts";
import type { ServerUrl } from "../values/server-url.ts";
import type { Settings } from "../settings.ts";
import { tlsVersion } from "../values/tls-version.ts";
import { validateTracing } from "../features/tracing.ts";

const ELECTION_TIMEOUT_MAX_MS = 50_000;
const IO_THREADS_MAX = 32;
const HEARTBEATS_PER_ELECTION_MIN = 5;
const FORMATS_WITH_SOCKETS = 'in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';

/** Returns the first error in the settings, in etcd's wording and order, or undefined if they are valid. */
export function validateSettings(settings: Settings, { isFromFlags }: { isFromFlags: boolean }): string | undefined {
  const flagOnlyChecks = isFromFlags ? [validateAdvertiseClientUrlsSet] : [];
  for (const check of [
    validateDiscoveryFallback,
    validateLogging,
    validateAuditLogFile,
    validateIoThreads,
    validateListenUrls,
    validateAdvertisedUrls,
    validateDiscovery,
    validateRaftTiming,
    validateTracing,
    ...flagOnlyChecks,
    validateFeatureGates,
    validateHashCheckInterval,
    ...TLS_CHECKS,
  ]) {
    const problem = check(settings);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function validateDiscoveryFallback(settings: Settings): string | undefined {
  return settings.get("discovery-fallback") === "proxy"
    ? `v2 proxy is deprecated, and --discovery-fallback can't be configured as "proxy"`
    : undefined;
}

function validateLogging(settings: Settings): string | undefined {
  const logger = settings.get("logger");
  if (logger === "capnslog") return "--logger=capnslog is removed in v3.5";
  if (logger !== "zap") return `unknown logger option ${JSON.stringify(logger)}`;
  const outputsProblem = validateLogOutputs(settings);
  if (outputsProblem !== undefined) return outputsProblem;
  const level = settings.get("log-level");
  return parseLogLevel(settings) ? undefined : `unrecognized level: ${JSON.stringify(level)}`;
}

function validateAuditLogFile(settings: Settings): string | undefined {
  return settings.get("audit-log-file") !== "" && settings.get("policy-file") === ""
    ? "--audit-log-file would stay empty without audit rules: put them into a file, and pass it with --policy-file"
    : undefined;
}

function validateIoThreads(settings: Settings): string | undefined {
  return settings.get("io-threads") > IO_THREADS_MAX
    ? `--io-threads must be at most ${String(IO_THREADS_MAX)}: 2 suit a member with four or more cores`
    : undefined;
}

function validateListenUrls(settings: Settings): string | undefined {
  const urls = [
    ...settings.get("listen-peer-urls"),
    ...settings.get("listen-client-urls"),
    ...settings.get("listen-client-http-urls"),
    ...settings.get("listen-metrics-urls"),
  ];
  const urlWithHostname = urls.find((url) => "host" in url && url.host !== "localhost" && !isIpAddress(url.host));
  return urlWithHostname && `expected IP in URL for binding (${urlWithHostname.text})`;
}

function validateAdvertisedUrls(settings: Settings): string | undefined {
  for (const flag of ["initial-advertise-peer-urls", "advertise-client-urls"] as const) {
    const urls = settings.get(flag);
    const allowsSockets = flag === "advertise-client-urls" && settings.compatibility.canAdvertiseUnixSockets;
    const problems = urls
      .filter((url) => "host" in url || !allowsSockets)
      .map(validateAddress)
      .filter((problem) => problem !== undefined);
    const list = JSON.stringify(urls.map((url) => url.text).join(","));
    const formats = allowsSockets ? FORMATS_WITH_SOCKETS : '"host:port"';
    if (problems.length > 0) return `--${flag} ${list} must be ${formats} (${problems[0]})`;
  }
  return undefined;
}

function validateAddress(url: ServerUrl): string | undefined {
  const address = "host" in url ? url : splitHostPort(url.path);
  if (address === undefined) return "missing port in address";
  return address.host === "" ? `unexpected empty host (${url.text})` : undefined;
}

function validateRaftTiming(settings: Settings): string | undefined {
  const heartbeatMs = settings.get("heartbeat-interval");
  const electionMs = settings.get("election-timeout");
  if (heartbeatMs === 0) return "--heartbeat-interval must be >0 (set to 0ms)";
  if (electionMs === 0) return "--election-timeout must be >0 (set to 0ms)";
  if (HEARTBEATS_PER_ELECTION_MIN * heartbeatMs > electionMs) {
    return `--election-timeout[${electionMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`;
  }
  return electionMs > ELECTION_TIMEOUT_MAX_MS
    ? `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_TIMEOUT_MAX_MS}ms`
    : undefined;
}

/**
 * Requires --advertise-client-urls if --listen-client-urls is set. Clients read the advertised URLs from the member
 * list, and the default would send them to the wrong address. The check applies only to flags and the environment,
 * because etcd lets a configuration file rely on the default.
 */
function validateAdvertiseClientUrlsSet(settings: Settings): string | undefined {
  return settings.isSet("listen-client-urls") && !settings.isSet("advertise-client-urls")
    ? "--advertise-client-urls is required when --listen-client-urls is set explicitly"
    : undefined;
}

function validateFeatureGates(settings: Settings): string | undefined {
  const { LeaseCheckpoint, LeaseCheckpointPersist } = settings.get("feature-gates");
  return LeaseCheckpointPersist && !LeaseCheckpoint
    ? "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
    : undefined;
}

function validateHashCheckInterval(settings: Settings): string | undefined {
  return settings.get("compact-hash-check-time") <= 0
    ? `--${settings.nameAsWritten("compact-hash-check-time")} must be >0 (set to ${settings.rawValue("compact-hash-check-time")})`
    : undefined;
}

const TLS_CHECKS = [
  validateTlsVersions,
  validateCipherSuites,
  validateTlsFiles,
  validateAllowedPeerNames,
  validateTlsUrls,
];

function validateTlsVersions(settings: Settings): string | undefined {
  const min = settings.get("tls-min-version");
  const max = settings.get("tls-max-version");
  const unknown = [min, max].find((version) => version !== "" && tlsVersion(version) === undefined);
  if (unknown !== undefined)
    return `unexpected TLS version ${JSON.stringify(unknown)} (must be one of: TLS1.2, TLS1.3)`;
  if (max !== "" && min > max) return `min version (${min}) is greater than max version (${max})`;
  return min === "TLS1.3" && settings.get("cipher-suites").length > 0
    ? "cipher suites cannot be configured when only TLS1.3 is enabled"
    : undefined;
}

function validateCipherSuites(settings: Settings): string | undefined {
  const unknown = settings.get("cipher-suites").find((name) => openSslCipher(name) === undefined);
  return unknown === undefined ? undefined : `unexpected TLS cipher suite ${JSON.stringify(unknown)}`;
}

/**
 * Rejects setting both allowed common names and allowed host names, because a certificate is verified against only one
 * of the two lists. As in etcd, the check is skipped if peer TLS is disabled, because there is then no certificate to
 * verify.
 */
function validateAllowedPeerNames(settings: Settings): string | undefined {
  const commonNames = settings.get("peer-cert-allowed-cn");
  const hosts = settings.get("peer-cert-allowed-hostname");
  const hasTls = settings.get("peer-cert-file") !== "" || settings.get("peer-auto-tls");
  return hasTls && commonNames.length > 0 && hosts.length > 0
    ? `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${formatGoList(commonNames)}, hostnames=${formatGoList(hosts)})`
    : undefined;
}

function formatGoList(items: readonly string[]): string {
  return `[${items.map((text) => JSON.stringify(text)).join(" ")}]`;
}

function validateTlsFiles(settings: Settings): string | undefined {
  for (const flagPrefix of ["", "peer-"] as const) {
    const cert = settings.get(`${flagPrefix}cert-file`);
    const key = settings.get(`${flagPrefix}key-file`);
    if ((cert === "") !== (key === "")) return `KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`;
    const clientCert = settings.get(`${flagPrefix}client-cert-file`);
    const clientKey = settings.get(`${flagPrefix}client-key-file`);
    if ((clientCert === "") !== (clientKey === "")) {
      return `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${clientKey}, cert: ${clientCert}]`;
    }
  }
  return undefined;
}

function validateTlsUrls(settings: Settings): string | undefined {
  if (settings.get("cert-file") === "" && !settings.get("auto-tls")) {
    const clientUrls = [...settings.get("listen-client-urls"), ...settings.get("listen-client-http-urls")];
    const url = clientUrls.find(isTlsUrl);
    if (url)
      return `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url.text} with HTTPS scheme`;
    if (settings.get("listen-metrics-urls").some(isTlsUrl)) {
      return "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url";
    }
  }
  if (settings.get("peer-cert-file") !== "" || settings.get("peer-auto-tls")) return undefined;
  const url = settings.get("listen-peer-urls").find(isTlsUrl);
  return (
    url &&
    `TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url ${url.text} with HTTPS scheme`
  );
}
