import type { Config } from "../../config/config.ts";
import { isTlsUrl } from "../../config/values/server-url.ts";
import type { PeerTls } from "../../transport/peer-client.ts";

/**
 * The TLS server name that peers' certificates must have when the peers were found by DNS discovery: the discovery
 * domain. Undefined if the cluster has a CA of its own. Without this check, an attacker who forges DNS responses for
 * the domain could point to hosts with certificates from a public CA (etcd embed/config.go: PeerURLsMapAndToken).
 */
export function peerServerName({ discovery, initialCluster, peerTls }: Config): string | undefined {
  if (discovery?.kind !== "dns" || peerTls.trustedCaFile !== undefined) return undefined;
  return initialCluster.some(({ peerUrls }) => peerUrls.some(isTlsUrl)) ? discovery.domain : undefined;
}

/** Wraps a TLS connector so that it requests this server name and accepts only certificates that have it. */
export function withServerName(tls: PeerTls, servername: string | undefined): PeerTls {
  return servername === undefined ? tls : (options) => tls({ ...options, servername });
}
