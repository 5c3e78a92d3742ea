import { clientTls, ServerTls, type TlsFiles } from "../../host/tls/tls-files.ts";
import type { Logger } from "../../ports/logger.ts";
import type { PeerSecurity } from "../../transport/dial-schemes.ts";
import type { PeerTls } from "../../transport/peer-client.ts";

/** The TLS settings for connections between members, as plain data. */
export interface PeerTlsSettings {
  /** Undefined: this member has no TLS. */
  readonly files: TlsFiles | undefined;
  /** Nobody vouches for certificates that were made on the spot. */
  readonly isVerified: boolean;
  readonly security: PeerSecurity;
}

/** Peers may have TLS where this member has none. */
const NO_FILES: TlsFiles = { certFile: undefined, keyFile: undefined };

/** The listening side. Throws a TlsFileError. */
export function peerServerTls({ files }: PeerTlsSettings, logger: Logger): ServerTls | undefined {
  return files && new ServerTls(files, logger);
}

/** The calling side. Throws a TlsFileError. */
export function peerClientTls({ files, isVerified }: PeerTlsSettings, logger: Logger): PeerTls {
  return clientTls(files ?? NO_FILES, logger, { isVerified });
}
