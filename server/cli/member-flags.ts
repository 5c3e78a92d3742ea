import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { Config } from "../process/config/config.ts";
import { loadConfig } from "../process/config/load-config.ts";
import { parseArguments } from "../process/config/sources/parse-arguments.ts";
import type { ConfigWarning } from "../process/config/refusal.ts";
import type { NetworkUrl } from "../process/config/values/server-url.ts";
import type { PeerSecurity } from "../consensus/transport/dial-schemes.ts";
import { CommandError } from "./command-error.ts";

/** The settings that the operator passes to a member's pod: its identity, data directory, ports and TLS mode. */
export interface PodSettings {
  readonly clusterUid: string;
  readonly podName: string;
  readonly peerHostSuffix: string;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** 0 disables the metrics port. */
  readonly metricsPort: number;
  /** The IP address to listen on. Undefined means all addresses of the machine. */
  readonly listenHost: string | undefined;
  readonly tls: TlsMode;
  /** The directory with `ca.crt`, `tls.crt` and `tls.key`. It is unused without TLS. */
  readonly tlsFolder: string;
  /** The file with the limits and audit rules of the EtcdCluster. */
  readonly policyFile?: string | undefined;
}

/**
 * The TLS modes of a member's client and peer ports: plaintext only, plaintext and TLS on the same port, or TLS only.
 * Over TLS, clients and peers must present a certificate that is signed by the CA in the TLS directory.
 */
export const TLS_MODES = ["off", "optional", "required"] as const;

/** One of `TLS_MODES`. */
export type TlsMode = (typeof TLS_MODES)[number];

const SCHEMES = { off: ["http"], optional: ["http", "https"], required: ["https"] } as const;

/** How members connect to their peers in each mode. The peer URLs stay the same when a cluster changes its mode. */
export const PEER_SECURITY = {
  off: "by-url-scheme",
  optional: "where-possible",
  required: "always",
} as const satisfies Record<TlsMode, PeerSecurity>;

/**
 * The etcd flags that users cannot set. Each is either derived from the pod or its permit, or would bypass the permit.
 * A permit is the operator's signed permission for a pod to start a member on its volume.
 */
const RESERVED_FLAGS: ReadonlySet<string> = new Set([
  "name",
  "data-dir",
  "wal-dir",
  "initial-cluster",
  "initial-cluster-state",
  "initial-cluster-token",
  "initial-advertise-peer-urls",
  "advertise-client-urls",
  "listen-peer-urls",
  "listen-client-urls",
  "listen-client-http-urls",
  "listen-metrics-urls",
  "config-file",
  "force-new-cluster",
  "check-data-dir",
  "convert-etcd-data",
  "version",
]);

/**
 * The compatibility mode to use if the flags do not select one. It is fixed at 3.6, because a newer image alone must
 * not upgrade a cluster's data. The operator sets the flag explicitly for every later etcd release.
 */
const DEFAULT_COMPATIBILITY_FLAG = "--compatibility=3.6";

const OLD_SKIP_SAN_FLAG = /^--?experimental-peer-skip-client-san-verification(?:=|$)/;

/** Returns the URL at which peers reach the member. */
export function podPeerUrl({ podName, peerHostSuffix, peerPort }: PodSettings): string {
  return `http://${podName}.${peerHostSuffix}:${String(peerPort)}`;
}

/** Returns the URL that serves only the health endpoints. etcd has no such URL, so it is not part of `Config`. */
export function podHealthUrl({ listenHost }: PodSettings, port: number): NetworkUrl {
  const host = listenHost ?? wildcardAddress();
  return { scheme: "http", host, port, text: `http://${formatUrlHost(host)}:${String(port)}` };
}

/**
 * Builds a member's configuration from its pod's settings and the user's etcd flags. It reads neither etcd's
 * environment variables nor a file, so that the pod's spec shows the complete configuration.
 */
export function memberConfig(
  pod: PodSettings,
  etcdFlags: readonly string[],
): { readonly config: Config; readonly warnings: readonly ConfigWarning[] } {
  rejectReservedFlags(etcdFlags);
  // With TLS, `tlsFlags` sets --peer-skip-client-san-verification. Drop the old name of that flag, because
  // compatibility mode 3.6 rejects setting both names.
  const userFlags = etcdFlags.filter((flag) => pod.tls === "off" || !OLD_SKIP_SAN_FLAG.test(flag));
  const loaded = loadConfig({
    args: [DEFAULT_COMPATIBILITY_FLAG, ...userFlags, ...derivedFlags(pod)],
    env: {},
    readFile: () => "",
  });
  switch (loaded.kind) {
    case "run":
      return loaded;
    case "refused":
      throw new CommandError(loaded.message);
    case "help":
    case "version":
      throw new CommandError('only etcd\'s flags may follow "--": run "etcd --help" to list them');
  }
}

function rejectReservedFlags(etcdFlags: readonly string[]): void {
  const parsed = parseArguments(etcdFlags);
  // `loadConfig` rejects flags that cannot be parsed, and explains why.
  if (parsed.kind !== "parsed") return;
  for (const name of parsed.rawSettings.keys()) {
    if (!RESERVED_FLAGS.has(name) && !name.startsWith("discovery")) continue;
    throw new CommandError(
      `--${name} cannot be set on a member that the operator manages, because it is derived ` +
        'from the pod and its permit: remove it from the flags after "--"',
    );
  }
}

function derivedFlags(pod: PodSettings): readonly string[] {
  const { clusterUid, podName, dataDir, clientPort, peerPort, metricsPort } = pod;
  const listenHost = formatUrlHost(pod.listenHost ?? wildcardAddress());
  const peerUrl = podPeerUrl(pod);
  return [
    `--name=${podName}`,
    `--data-dir=${dataDir}`,
    `--listen-peer-urls=${listenUrls(pod, `${listenHost}:${String(peerPort)}`)}`,
    `--listen-client-urls=${listenUrls(pod, `${listenHost}:${String(clientPort)}`)}`,
    // Advertise http unless TLS is required, so that clients without a certificate can connect.
    `--advertise-client-urls=${SCHEMES[pod.tls][0]}://${podName}.${pod.peerHostSuffix}:${String(clientPort)}`,
    ...tlsFlags(pod),
    ...(pod.policyFile ? [`--policy-file=${pod.policyFile}`] : []),
    ...(metricsPort === 0 ? [] : [`--listen-metrics-urls=http://${listenHost}:${String(metricsPort)}`]),
    `--initial-advertise-peer-urls=${peerUrl}`,
    // The permit supplies the full member list, which always includes this member.
    `--initial-cluster=${podName}=${peerUrl}`,
    `--initial-cluster-token=${clusterUid}`,
  ];
}

function listenUrls({ tls }: PodSettings, address: string): string {
  return SCHEMES[tls].map((scheme) => `${scheme}://${address}`).join(",");
}

function tlsFlags({ tls, tlsFolder }: PodSettings): readonly string[] {
  if (tls === "off") return [];
  const files = ["", "peer-"].flatMap((flagPrefix) => [
    `--${flagPrefix}cert-file=${join(tlsFolder, "tls.crt")}`,
    `--${flagPrefix}key-file=${join(tlsFolder, "tls.key")}`,
    `--${flagPrefix}trusted-ca-file=${join(tlsFolder, "ca.crt")}`,
    `--${flagPrefix}client-cert-auth`,
  ]);
  // Do not check a peer's certificate against its source address. The names that this address resolves to depend on the
  // cluster's DNS, which may not have a record for the pod yet, and on the network between the peers.
  return [...files, "--peer-skip-client-san-verification"];
}

function formatUrlHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/**
 * Returns the address for listening on all interfaces. If the machine has IPv6, one socket serves both address
 * families.
 */
function wildcardAddress(): string {
  const addresses = Object.values(networkInterfaces()).flat();
  return addresses.some((address) => address?.family === "IPv6") ? "::" : "0.0.0.0";
}
