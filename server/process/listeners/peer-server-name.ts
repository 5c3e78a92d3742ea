import type { Config } from "../config/config.ts";
import { isTlsUrl } from "../config/values/server-url.ts";
import type { PeerTls } from "../../consensus/transport/peer-client.ts";

/**
 * Returns the TLS server name that peer certificates must have after DNS discovery, which is the discovery domain.
 * Without this check, an attacker who forges DNS responses for the domain could point to hosts with certificates from a
 * public CA (etcd embed/config.go: PeerURLsMapAndToken).
 *
 * Returns undefined if DNS discovery is not used, if a peer CA file is configured, or if no peer URL uses TLS.
 */
export function peerServerName({ discovery, initialCluster, peerTls }: Config): string | undefined {
  if (discovery?.kind !== "dns" || peerTls.trustedCaFile !== undefined) return undefined;
  return initialCluster.some(({ peerUrls }) => peerUrls.some(isTlsUrl)) ? discovery.domain : undefined;
}

/** Wraps a TLS connector so that it requests this server name and accepts only certificates that have it. */
export function withServerName(tls: PeerTls, servername: string | undefined): PeerTls {
  return servername === undefined ? tls : (options) => tls({ ...options, servername });
}
