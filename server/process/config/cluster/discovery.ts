import type { Settings } from "../settings.ts";

/** The method by which a member finds the other initial members if --initial-cluster does not list them. */
export type Discovery = V3DiscoveryConfig | V2DiscoveryConfig | DnsDiscoveryConfig;

/** etcd's v3 discovery. Each member registers itself in another etcd cluster and waits for the others. */
export interface V3DiscoveryConfig {
  readonly kind: "v3";
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly requestTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /**
   * The TLS settings. If they are undefined, connections to endpoints without an http or https scheme do not use TLS.
   */
  readonly tls: V3DiscoveryTls | undefined;
  readonly user: { readonly name: string; readonly password: string } | undefined;
}

/** The TLS settings for connections to the v3 discovery service. */
export interface V3DiscoveryTls {
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  readonly trustedCaFile: string | undefined;
  /** Whether to verify the discovery service's certificate. */
  readonly isVerified: boolean;
}

/** etcd's v2 discovery. The members register over HTTP in a key directory of etcd 3.5 or earlier. */
export interface V2DiscoveryConfig {
  readonly kind: "v2";
  /**
   * The URL of the key directory. Its last path segment is the discovery token, and the whole URL is the cluster token.
   */
  readonly url: string;
  /** The HTTP proxy for requests to the discovery service. */
  readonly proxy: string | undefined;
}

/** Discovery through the SRV records of a DNS domain. */
export interface DnsDiscoveryConfig {
  readonly kind: "dns";
  readonly domain: string;
  /** A suffix of the SRV names that distinguishes clusters in the same domain. */
  readonly serviceName: string | undefined;
}

/** Returns the discovery method that the flags select, or undefined if they select none. */
export function buildDiscoveryConfig(settings: Settings): Discovery | undefined {
  const endpoints = settings.get("discovery-endpoints");
  if (endpoints.length > 0) return buildV3Config(settings, endpoints);
  const url = settings.get("discovery");
  if (url !== "") return Object.freeze({ kind: "v2", url, proxy: settings.get("discovery-proxy") || undefined });
  const domain = settings.get("discovery-srv");
  if (domain === "") return undefined;
  return Object.freeze({ kind: "dns", domain, serviceName: settings.get("discovery-srv-name") || undefined });
}

/**
 * Returns the token from which the cluster ID and member IDs are derived. Different tokens keep two clusters from
 * accepting each other's members.
 */
export function clusterToken(discovery: Discovery | undefined, settings: Settings): string {
  switch (discovery?.kind) {
    case "v3":
      return discovery.token;
    case "v2":
      return discovery.url;
    case "dns":
    case undefined:
      return settings.get("initial-cluster-token");
  }
}

/** Returns the first error in the discovery flags, in etcd's wording, or undefined if they are valid. */
export function validateDiscovery(settings: Settings): string | undefined {
  const endpoints = settings.get("discovery-endpoints");
  const hasToken = settings.get("discovery-token") !== "";
  const hasInitialCluster = settings.isSet("initial-cluster") && settings.rawValue("initial-cluster") !== "";
  const discoveryMethods = [
    settings.get("discovery") !== "",
    settings.get("discovery-srv") !== "",
    endpoints.length > 0,
  ];
  if ([hasInitialCluster, ...discoveryMethods].filter(Boolean).length > 1) {
    return `multiple discovery or bootstrap flags are set. Choose one of ${settings.compatibility.bootstrapFlags}`;
  }
  if (
    settings.get("discovery-proxy") !== "" &&
    (endpoints.length > 0 || V3_ONLY_FLAGS.some((name) => settings.get(name)))
  ) {
    return (
      "both v2 discovery settings (discovery, discovery-proxy) " +
      "and v3 discovery settings (discovery-token, discovery-endpoints, discovery-cert, " +
      "discovery-key, discovery-cacert, discovery-user, discovery-password) are set"
    );
  }
  if (hasToken !== endpoints.length > 0) return "both --discovery-token and --discovery-endpoints must be set";
  if (endpoints.some((endpoint) => endpoint.trim() === "")) {
    return "--discovery-endpoints must not contain empty endpoints";
  }
  return validateUser(settings) ?? validateKeyPair(settings);
}

const V3_ONLY_FLAGS = [
  "discovery-token",
  "discovery-cert",
  "discovery-key",
  "discovery-cacert",
  "discovery-user",
  "discovery-password",
] as const;

/**
 * Rejects --discovery-user without a password. etcd would ignore the flag and connect anonymously, which is not what
 * the user intended.
 */
function validateUser(settings: Settings): string | undefined {
  const user = settings.get("discovery-user");
  return user !== "" && parseCredentials(settings) === undefined
    ? "--discovery-user has no password: write it as name:password or set --discovery-password"
    : undefined;
}

function validateKeyPair(settings: Settings): string | undefined {
  const cert = settings.get("discovery-cert");
  const key = settings.get("discovery-key");
  return (cert === "") === (key === "")
    ? undefined
    : `KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`;
}

function buildV3Config(settings: Settings, endpoints: readonly string[]): V3DiscoveryConfig {
  return Object.freeze({
    kind: "v3",
    token: settings.get("discovery-token"),
    endpoints: endpoints.map((endpoint) => endpoint.trim()),
    requestTimeoutMs: settings.get("discovery-request-timeout"),
    keepaliveTimeMs: settings.get("discovery-keepalive-time"),
    keepaliveTimeoutMs: settings.get("discovery-keepalive-timeout"),
    tls: buildV3Tls(settings),
    user: parseCredentials(settings),
  });
}

/**
 * Returns the TLS settings, or undefined for none. As in etcd's client, TLS is enabled by any certificate or key file,
 * by disabling insecure transport, or by skipping verification.
 */
function buildV3Tls(settings: Settings): V3DiscoveryTls | undefined {
  const certFile = settings.get("discovery-cert") || undefined;
  const keyFile = settings.get("discovery-key") || undefined;
  const trustedCaFile = settings.get("discovery-cacert") || undefined;
  const isVerified = !settings.get("discovery-insecure-skip-tls-verify");
  const isTlsRequested = !settings.get("discovery-insecure-transport") || !isVerified;
  const hasFiles = certFile !== undefined || keyFile !== undefined || trustedCaFile !== undefined;
  return hasFiles || isTlsRequested ? { certFile, keyFile, trustedCaFile, isVerified } : undefined;
}

function parseCredentials(settings: Settings): V3DiscoveryConfig["user"] {
  const user = settings.get("discovery-user");
  const password = settings.get("discovery-password");
  if (password !== "") return user === "" ? undefined : { name: user, password };
  const colon = user.indexOf(":");
  return colon < 0 ? undefined : { name: user.slice(0, colon), password: user.slice(colon + 1) };
}
