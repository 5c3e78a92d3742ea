import { checkServerIdentity } from "node:tls";
import { credentials, experimental, type ChannelCredentials } from "@grpc/grpc-js";

/** TLS settings with certificates in memory. `ca`, `cert` and `key` are PEM-encoded. */
export interface ClientTls {
  readonly ca?: Uint8Array;
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /**
   * The name to verify the server's certificate against. Defaults to the endpoint's host. Set it if you connect by an
   * address that the certificate does not list.
   */
  readonly serverName?: string;
  /** Set to `false` to accept any server certificate. Use this only in tests. */
  readonly isVerified?: boolean;
}

/**
 * TLS settings with certificates in PEM files. The client reloads the files periodically, so new connections use
 * renewed certificates.
 */
export interface ClientTlsFiles {
  readonly caFile: string;
  /** The client certificate. Set both `certFile` and `keyFile`, or neither. */
  readonly certFile?: string;
  readonly keyFile?: string;
  /** The interval at which the files are reloaded. Defaults to 10 seconds. */
  readonly refreshMs?: number;
  readonly serverName?: string;
}

const REFRESH_MS = 10_000;

/**
 * Returns channel credentials that verify the server's certificate against `name`, which may be an IP address. By
 * default, grpc-js would verify the name that it sends with SNI.
 */
export function channelCredentials(tls: ClientTls | ClientTlsFiles, name: string): ChannelCredentials {
  const verification = {
    rejectUnauthorized: !("isVerified" in tls) || tls.isVerified,
    checkServerIdentity: (_requestedName: string, certificate: Parameters<typeof checkServerIdentity>[1]) =>
      checkServerIdentity(name, certificate),
  };
  const given = new Set(Object.entries(tls).flatMap(([option, value]) => (value === undefined ? [] : [option])));
  const ignored = (given.has("caFile") ? ["ca", "cert", "key"] : ["certFile", "keyFile"]).find((option) =>
    given.has(option),
  );
  if (ignored !== undefined)
    throw new TypeError(
      `tls takes either caFile with certFile and keyFile, or ca, cert and key, and would ignore ${ignored}`,
    );
  if ("caFile" in tls) return reloadingCredentials(tls, verification);
  const { ca, cert, key } = tls;
  return credentials.createSsl(toPemBuffer(ca), toPemBuffer(key), toPemBuffer(cert), verification);
}

type Verification = NonNullable<Parameters<typeof credentials.createSsl>[3]>;

function reloadingCredentials(files: ClientTlsFiles, verification: Verification): ChannelCredentials {
  const { caFile, certFile, keyFile, refreshMs = REFRESH_MS } = files;
  const hasIdentity = certFile !== undefined && keyFile !== undefined;
  if (hasIdentity !== (certFile !== undefined || keyFile !== undefined)) {
    throw new TypeError("a client certificate needs both certFile and keyFile");
  }
  const provider = new experimental.FileWatcherCertificateProvider({
    caCertificateFile: caFile,
    ...(hasIdentity && { certificateFile: certFile, privateKeyFile: keyFile }),
    refreshIntervalMs: refreshMs,
  });
  const identity = hasIdentity ? provider : null;
  return experimental.createCertificateProviderChannelCredentials(provider, identity, verification);
}

function toPemBuffer(bytes: Uint8Array | undefined): Buffer | null {
  return bytes === undefined ? null : Buffer.from(bytes);
}
