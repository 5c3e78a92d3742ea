import { connect, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import type { ConnectionOptions, Server as TlsServer, TlsOptions } from "node:tls";
import type { Logger } from "../ports/logger.ts";
import { CLIENT, SERVER } from "./certificate-chain.ts";
import { CertificateJudge } from "./certificate-judge.ts";
import { hostRefusal } from "./certificate-names.ts";
import { callerCheck, nameRefusal, type CertificateRules } from "./certificate-rules.ts";
import { FreshMaterial, TlsFileError, type TlsProtocol } from "./tls-material.ts";

/** Where the certificates of one port are, and what is asked of those that are shown; names follow etcd's flags. */
export interface TlsFiles extends TlsProtocol, CertificateRules {
  /** What is shown to whoever connects. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** What is shown when this side connects; where absent, the same. */
  readonly clientCertFile?: string | undefined;
  readonly clientKeyFile?: string | undefined;
  /** Who vouches for the other side; where absent, the authorities that the system trusts. */
  readonly trustedCaFile?: string | undefined;
  /** Whether whoever connects has to show a certificate; a trusted CA asks for that as well, as in etcd. */
  readonly clientCertAuth?: boolean | undefined;
}

/** The listening side of TLS. Certificates are read again for new connections when their files have changed. */
export class ServerTls {
  /** For `createServer` of node:tls; give the server to `attach` afterwards, and every connection to `refusalOf`. */
  readonly options: TlsOptions;
  readonly #material: FreshMaterial;
  readonly #asksForCertificates: boolean;
  readonly #judge: CertificateJudge;
  readonly #callerRefusal: ReturnType<typeof callerCheck>;

  /** Throws a TlsFileError. */
  constructor(files: TlsFiles, logger: Logger) {
    const { certFile, keyFile, trustedCaFile, clientCertAuth = false } = files;
    this.#material = new FreshMaterial({ certFile, keyFile, caFile: trustedCaFile, protocol: files }, logger);
    this.#judge = new CertificateJudge(this.#material, CLIENT);
    this.#callerRefusal = callerCheck(files);
    this.#asksForCertificates = clientCertAuth || trustedCaFile !== undefined;
    // A connection is not let in by OpenSSL, whose rules are others, but by `refusalOf`.
    this.options = { ...this.#material.current, requestCert: this.#asksForCertificates, rejectUnauthorized: false };
  }

  /** Lets the server show what is in the files when a connection comes in. */
  attach(server: TlsServer): void {
    // Each port has its own context: another one may have been the first to see the new files.
    let shown: FreshMaterial["current"] | undefined;
    // Before the listener of node:tls, which takes the context as it is then.
    server.prependListener("connection", () => {
      this.#material.refresh();
      if (shown !== this.#material.current) server.setSecureContext(this.#material.current);
      shown = this.#material.current;
    });
    // OpenSSL's own check leaves an error behind if it has tried the wrong one of two authorities of one name, and the next read
    // would fail with that. This call clears it.
    server.on("secureConnection", (socket) => void socket.getX509Certificate());
  }

  /**
   * Why whoever has connected is refused; undefined: welcome. Rejects if the certificate cannot be read. To be asked once,
   * before anything is done for them.
   */
  async refusalOf(socket: TLSSocket): Promise<string | undefined> {
    if (!this.#asksForCertificates) return undefined;
    const { shown, refusal: ofChain } = this.#judge.verdictOn(socket);
    if (shown.length === 0) return "tls: client didn't provide a certificate";
    const refusal = ofChain ?? (await this.#callerRefusal(shown, socket.remoteAddress));
    // Who asks later whom the certificate names looks here first.
    socket.authorized = refusal === undefined;
    return refusal;
  }
}

/** Opens a connection that is secured; whom it leads to is known before anything is sent. */
export type TlsConnect = (options: ConnectionOptions) => TLSSocket;

/** The connecting side of TLS, with what is in the files when a connection begins. Throws a TlsFileError. */
export function clientTls(
  files: TlsFiles,
  logger: Logger,
  { isVerified = true }: { readonly isVerified?: boolean } = {},
): TlsConnect {
  const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = files;
  if ((clientCertFile === undefined) !== (clientKeyFile === undefined))
    throw new TlsFileError(clientCertFile ?? clientKeyFile ?? "", "a client certificate and its key belong together");
  const own =
    clientCertFile === undefined ? { certFile, keyFile } : { certFile: clientCertFile, keyFile: clientKeyFile };
  const material = new FreshMaterial({ ...own, caFile: trustedCaFile, protocol: files }, logger);
  const judge = new CertificateJudge(material, SERVER);
  let secureContext: SecureContext | undefined;
  return (options) => {
    if (material.refresh()) secureContext = undefined;
    secureContext ??= createSecureContext(material.current);
    const socket = connect({ ...options, secureContext, rejectUnauthorized: false });
    if (!isVerified) return socket;
    // Node has no other place for a verdict of one's own. What was written before waits until these listeners are through.
    socket.prependOnceListener("secureConnect", () => {
      try {
        const refusal = serverRefusal(socket, calledHost(options), judge, files);
        if (refusal !== undefined) socket.destroy(new Error(refusal));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    return socket;
  };
}

/** As node:tls decides whom a certificate has to name. */
function calledHost({ servername, host }: ConnectionOptions): string {
  return servername || host || "localhost";
}

/** The names that whoever calls demands of a caller, it demands of whom it calls too: every member is both. */
function serverRefusal(
  socket: TLSSocket,
  host: string,
  judge: CertificateJudge,
  rules: CertificateRules,
): string | undefined {
  const { shown, refusal } = judge.verdictOn(socket);
  const [own] = shown;
  if (!own) return "tls: server didn't provide a certificate";
  if (refusal !== undefined) return refusal;
  const wrongHost = hostRefusal(own.names, host);
  return wrongHost === undefined ? nameRefusal(own, rules) : `tls: failed to verify certificate: ${wrongHost}`;
}
