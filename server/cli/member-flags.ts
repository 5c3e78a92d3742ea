import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { Config } from "../config/config.ts";
import { loadConfig } from "../config/load-config.ts";
import { parseArguments } from "../config/sources/parse-arguments.ts";
import type { ConfigWarning } from "../config/refusal.ts";
import type { NetworkUrl } from "../config/values/server-url.ts";
import type { PeerSecurity } from "../transport/dial-schemes.ts";
import { CommandError } from "./command-error.ts";

/** What the operator knows of a member, and where the member is to listen. */
export interface PodSettings {
  readonly clusterUid: string;
  readonly podName: string;
  readonly peerHostSuffix: string;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** 0: none. */
  readonly metricsPort: number;
  /** An IP address; undefined: all addresses of the machine. */
  readonly listenHost: string | undefined;
  readonly tls: TlsMode;
  /** With `ca.crt`, `tls.crt` and `tls.key`; unused without TLS. */
  readonly tlsFolder: string;
}

/**
 * How a member takes clients and peers: without TLS, with and without on one port, or only with it. With TLS they have to show
 * a certificate of the authority in the folder.
 */
export const TLS_MODES = ["off", "optional", "required"] as const;

/** One of them. */
export type TlsMode = (typeof TLS_MODES)[number];

const SCHEMES = { off: ["http"], optional: ["http", "https"], required: ["https"] } as const;

/** How members in each mode call their peers, whose URLs stay as they are when a cluster goes from one to the next. */
export const PEER_SECURITY = {
  off: "by-url-scheme",
  optional: "where-possible",
  required: "always",
} as const satisfies Record<TlsMode, PeerSecurity>;

/** Flags of etcd that follow from the pod or from the permit, or that would undo what a permit is for. */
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
  "version",
]);

/** The operator names every later release: a newer image alone must not raise the data of a cluster. */
const DEFAULT_COMPATIBILITY_FLAG = "--compatibility=3.6";

const OLD_SKIP_SAN_FLAG = /^--?experimental-peer-skip-client-san-verification(?:=|$)/;

/** Where the peers of a member reach it. */
export function podPeerUrl({ podName, peerHostSuffix, peerPort }: PodSettings): string {
  return `http://${podName}.${peerHostSuffix}:${String(peerPort)}`;
}

/** Where a member tells its health and nothing else. etcd has no such URL, so it is no part of the configuration. */
export function podHealthUrl({ listenHost }: PodSettings, port: number): NetworkUrl {
  const host = listenHost ?? wildcardAddress();
  return { scheme: "http", host, port, text: `http://${formatUrlHost(host)}:${String(port)}` };
}

/**
 * The configuration of a member in its place, with etcd's flags as the user gave them. Neither the environment nor a file
 * is read: all that a pod is run with is to be seen in its command.
 */
export function memberConfig(
  pod: PodSettings,
  etcdFlags: readonly string[],
): { readonly config: Config; readonly warnings: readonly ConfigWarning[] } {
  rejectReservedFlags(etcdFlags);
  // With TLS the pod sets this flag under its new name, and 3.6 refuses both names together.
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
  // What cannot be read is refused again, and explained, by the configuration.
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
    // Who has no certificate can use the first one.
    `--advertise-client-urls=${SCHEMES[pod.tls][0]}://${podName}.${pod.peerHostSuffix}:${String(clientPort)}`,
    ...tlsFlags(pod),
    ...(metricsPort === 0 ? [] : [`--listen-metrics-urls=http://${listenHost}:${String(metricsPort)}`]),
    `--initial-advertise-peer-urls=${peerUrl}`,
    // The permit says more; this much is true of any.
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
  // Which names a pod's address has is up to the cluster's DNS, which may not know it yet, and to what stands between.
  return [...files, "--peer-skip-client-san-verification"];
}

function formatUrlHost(host: string): string {
  return host.includes(":") ? `[${host}]` : host;
}

/** Both families on one socket where the machine has IPv6 at all. */
function wildcardAddress(): string {
  const addresses = Object.values(networkInterfaces()).flat();
  return addresses.some((address) => address?.family === "IPv6") ? "::" : "0.0.0.0";
}
