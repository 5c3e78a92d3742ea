import { clientTls, ServerTls, type TlsFiles } from "../../security/tls/tls-files.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { PeerSecurity } from "../../consensus/transport/dial-schemes.ts";
import type { PeerTls } from "../../consensus/transport/peer-client.ts";

/** The TLS settings for connections between members, as plain data. */
export interface PeerTlsSettings {
  /** Undefined if this member has no peer TLS. */
  readonly files: TlsFiles | undefined;
  /**
   * Whether outgoing connections verify the peer's certificate. Automatically generated certificates have no CA, so
   * they cannot be verified.
   */
  readonly isVerified: boolean;
  readonly security: PeerSecurity;
}

/** Used for outgoing connections if this member has no TLS files, because its peers may still use TLS. */
const NO_FILES: TlsFiles = { certFile: undefined, keyFile: undefined };

/** Creates the server side of peer TLS. Throws a TlsFileError if a file is unusable. */
export function peerServerTls({ files }: PeerTlsSettings, logger: Logger): ServerTls | undefined {
  return files && new ServerTls(files, logger);
}

/** Creates the client side of peer TLS. Throws a TlsFileError if a file is unusable. */
export function peerClientTls({ files, isVerified }: PeerTlsSettings, logger: Logger): PeerTls {
  return clientTls(files ?? NO_FILES, logger, { isVerified });
}
