import type { Option } from "../../process/config/flags/option.ts";
import { DISCOVERY_OPTIONS, LISTEN_ADDRESS } from "./gateway-options.ts";
import type { ProxyCommand } from "./proxy-arguments.ts";

function stringOption(name: string, help: string, defaultValue = ""): Option {
  return { name, kind: "string", default: defaultValue, help, status: "works" };
}

function boolOption(name: string, help: string, status: Option["status"] = "works"): Option {
  return { name, kind: "bool", default: "false", help, status };
}

function durationOption(name: string, defaultValue: string, defaultShown: string, help: string): Option {
  return { name, kind: "duration", default: defaultValue, defaultShown, help, status: "works" };
}

/** Flags for the proxy's connections to the cluster. */
const UPSTREAM_OPTIONS: readonly Option[] = [
  stringOption("discovery-srv", "domain name to query for SRV records describing cluster endpoints"),
  ...DISCOVERY_OPTIONS,
  durationOption("endpoints-auto-sync-interval", "0", "0s", "etcd endpoints auto sync interval (disabled by default)"),
  durationOption(
    "dial-keepalive-time",
    "10s",
    "10s",
    "keepalive time for client(grpc-proxy) connections (0 to disable).",
  ),
  durationOption(
    "dial-keepalive-timeout",
    "20s",
    "20s",
    "keepalive timeout for client(grpc-proxy) connections (default 20s).",
  ),
  boolOption("permit-without-stream", "Enable client(grpc-proxy) to send keepalive pings even with no active RPCs."),
  {
    name: "max-send-bytes",
    kind: "int",
    default: "1572864",
    help: "message send limits in bytes (default value is 1.5 MiB)",
    status: "works",
  },
  {
    name: "max-recv-bytes",
    kind: "int",
    default: "2147483647",
    help: "message receive limits in bytes (default value is math.MaxInt32)",
    status: "works",
  },
  stringOption("cert", "identify secure connections with etcd servers using this TLS certificate file"),
  stringOption("key", "identify secure connections with etcd servers using this TLS key file"),
  stringOption("cacert", "verify certificates of TLS-enabled secure etcd servers using this CA bundle"),
  boolOption(
    "insecure-skip-tls-verify",
    "skip authentication of etcd server TLS certificates (CAUTION: this option should be enabled only for testing purposes)",
  ),
];

/** Flags for clients' connections to the proxy. */
const LISTENER_OPTIONS: readonly Option[] = [
  LISTEN_ADDRESS,
  stringOption("metrics-addr", "listen for endpoint /metrics requests on an additional interface"),
  stringOption("data-dir", "Data directory for persistent data", "default.proxy"),
  durationOption(
    "grpc-keepalive-min-time",
    "5s",
    "5s",
    "Minimum interval duration that a client should wait before pinging proxy.",
  ),
  durationOption(
    "grpc-keepalive-interval",
    "2h",
    "2h0m0s",
    "Frequency duration of server-to-client ping to check if a connection is alive (0 to disable).",
  ),
  durationOption(
    "grpc-keepalive-timeout",
    "20s",
    "20s",
    "Additional duration of wait before closing a non-responsive connection (0 to disable).",
  ),
  {
    name: "max-concurrent-streams",
    kind: "uint32",
    default: "4294967295",
    help: "Maximum concurrent streams that each client can open at a time.",
    status: "works",
  },
  stringOption("cert-file", "identify secure connections to the proxy using this TLS certificate file"),
  stringOption("key-file", "identify secure connections to the proxy using this TLS key file"),
  stringOption("trusted-ca-file", "verify certificates of TLS-enabled secure proxy using this CA bundle"),
  {
    name: "listen-cipher-suites",
    kind: "strings",
    default: "",
    help: "Comma-separated list of supported TLS cipher suites between client/proxy (empty will be auto-populated by Go).",
    status: "works",
  },
  boolOption("auto-tls", "proxy TLS using generated certificates"),
  stringOption("client-crl-file", "proxy client certificate revocation list file."),
  {
    name: "self-signed-cert-validity",
    kind: "uint",
    default: "1",
    help: "The validity period of the proxy certificates, unit is year",
    status: "works",
  },
  stringOption(
    "tls-min-version",
    "Minimum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3.",
    "TLS1.2",
  ),
  stringOption(
    "tls-max-version",
    "Maximum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3 (empty defers to Go).",
  ),
];

/** Flags for registration, key namespacing, experimental features and debugging. */
const FEATURE_OPTIONS: readonly Option[] = [
  stringOption(
    "advertise-client-url",
    "advertise address to register (must be reachable by client)",
    "127.0.0.1:23790",
  ),
  stringOption("resolver-prefix", "prefix to use for registering proxy (must be shared with other grpc-proxy members)"),
  {
    name: "resolver-ttl",
    kind: "int",
    default: "0",
    help: "specify TTL, in seconds, when registering proxy endpoints",
    status: "works",
  },
  stringOption("namespace", "string to prefix to all keys for namespacing requests"),
  boolOption(
    "enable-pprof",
    `Enable runtime profiling data via HTTP server. Address is at client URL + "/debug/pprof/"`,
  ),
  boolOption(
    "experimental-serializable-ordering",
    "Ensure serializable reads have monotonically increasing store revisions across endpoints.",
  ),
  stringOption("experimental-leasing-prefix", "leasing metadata prefix for disconnected linearized reads."),
  boolOption("experimental-enable-grpc-logging", "logging all grpc requests and responses"),
  boolOption("debug", "Enable debug-level logging for grpc-proxy."),
];

/** The flags of `etcd grpc-proxy start`. */
export const GRPC_PROXY: ProxyCommand = {
  name: "grpc-proxy",
  title: "grpc-proxy related command",
  startTitle: "start the grpc proxy",
  options: [...UPSTREAM_OPTIONS, ...LISTENER_OPTIONS, ...FEATURE_OPTIONS],
};
