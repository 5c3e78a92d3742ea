import { join } from "node:path";
import type { Config, TlsConfig } from "../config/config.ts";
import { isTlsUrl, type ServerUrl } from "../config/values/server-url.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { ServerTls, type TlsFiles } from "../../security/tls/tls-files.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerTlsSettings } from "./peer-tls.ts";

/** The TLS setup of the client and peer ports. `clientServer` and `peer.files` are undefined for a port without TLS. */
export interface MemberTls {
  readonly clientServer: ServerTls | undefined;
  readonly peer: PeerTlsSettings;
}

/**
 * Sets up TLS for the client and peer ports, from the configured files or with generated self-signed certificates.
 * Rejects with an error that names the unusable file.
 */
export async function setUpTls(config: Config, logger: Logger): Promise<MemberTls> {
  const client = await resolveTlsFiles(config, "client", config.clientTls, config.listenClientUrls, logger);
  const peer = await resolveTlsFiles(config, "peer", config.peerTls, config.listenPeerUrls, logger);
  checkSecureUrls(config, client !== undefined, peer !== undefined);
  return {
    clientServer: client && new ServerTls(client, logger),
    peer: { files: peer, isVerified: !config.peerTls.autoTls, security: "by-url-scheme" },
  };
}

/** Throws if a start could not use the configured certificates. Unlike `setUpTls`, it generates none. */
export function checkTlsFiles(config: Config, logger: Logger): void {
  const [hasClientTls = false, hasPeerTls = false] = [config.clientTls, config.peerTls].map((tls) => {
    if (tls.certFile !== undefined) void new ServerTls(tls, logger);
    return tls.certFile !== undefined || tls.autoTls;
  });
  checkSecureUrls(config, hasClientTls, hasPeerTls);
}

function checkSecureUrls(config: Config, hasClientTls: boolean, hasPeerTls: boolean): void {
  const httpUrls = [...config.listenMetricsUrls, ...config.listenClientHttpUrls];
  if (!hasClientTls && [...config.listenClientUrls, ...httpUrls].some(isTlsUrl)) {
    throw new Error(
      "cannot listen on a secure client URL: client TLS key/cert (--cert-file, --key-file) must be provided",
    );
  }
  if (!hasPeerTls && config.listenPeerUrls.some(isTlsUrl)) {
    throw new Error(
      "cannot listen on a secure peer URL: peer TLS key/cert (--peer-cert-file, --peer-key-file) must be provided",
    );
  }
}

async function resolveTlsFiles(
  config: Config,
  port: "client" | "peer",
  tls: TlsConfig,
  urls: readonly ServerUrl[],
  logger: Logger,
): Promise<TlsFiles | undefined> {
  if (tls.certFile !== undefined) return tls;
  if (!tls.autoTls) return undefined;
  // Imported lazily, because the certificate library takes 25 MB and 200 ms to load.
  const { ensureSelfSignedCertificate } = await import("../../security/x509/self-signed.ts");
  const generated = await ensureSelfSignedCertificate({
    folder: join(config.dataDir, "fixtures", port),
    hosts: urls.flatMap((url) => ("host" in url ? [url.host] : [])),
    validityYears: config.selfSignedCertValidityYears,
    clock: nodeClock,
    logger,
  });
  return { ...tls, ...generated };
}
