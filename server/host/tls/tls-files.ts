import type { Socket } from "node:net";
import { connect, TLSSocket, type ConnectionOptions } from "node:tls";
import { bufferedInput } from "../../ports/buffered-input.ts";
import type { Logger } from "../../ports/logger.ts";
import { CLIENT, SERVER } from "../x509/certificate-chain.ts";
import { CertificateVerifier } from "../x509/verifier.ts";
import { verifyHostname } from "../x509/certificate-names.ts";
import { createClientCheck, checkAllowedNames, type CertificateRules } from "../x509/certificate-rules.ts";
import { guardRecords } from "./guard-records.ts";
import { paceRecords } from "./pace-records.ts";
import { provenCertificates, screenCertificates } from "./screen-certificates.ts";
import { ReloadingTlsMaterial, TlsFileError, type TlsProtocol } from "./tls-material.ts";

/**
 * The TLS settings of one port: its certificate files, and the rules for the remote side's certificates. `ServerTls`
 * and `clientTls` below turn them into connections. The names follow etcd's flags.
 */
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
  readonly #material: ReloadingTlsMaterial;
  readonly #requiresClientCertificate: boolean;
  readonly #verifier: CertificateVerifier;
  readonly #checkClient: ReturnType<typeof createClientCheck>;

  /** Throws a TlsFileError. */
  constructor(files: TlsFiles, logger: Logger) {
    const { certFile, keyFile, trustedCaFile, clientCertAuth = false } = files;
    this.#material = new ReloadingTlsMaterial({ certFile, keyFile, caFile: trustedCaFile, protocol: files }, logger);
    this.#verifier = new CertificateVerifier(this.#material, CLIENT);
    this.#checkClient = createClientCheck(files);
    this.#requiresClientCertificate = clientCertAuth || trustedCaFile !== undefined;
  }

  /**
   * Begins the handshake of a connection; each later step of it waits for `turn`. The result emits "secure" when that is done, and
   * has to pass `refusalOf` then.
   */
  accept(tcpSocket: Socket, protocols: readonly string[], waitForBudget: (bytes: number) => Promise<void>): TLSSocket {
    // Node would give it to OpenSSL unseen.
    const initialInput = bufferedInput(tcpSocket);
    const socket = new TLSSocket(tcpSocket, {
      isServer: true,
      secureContext: this.#material.freshContext(),
      ALPNProtocols: [...protocols],
      requestCert: this.#requiresClientCertificate,
      // OpenSSL has other rules than the judge.
      rejectUnauthorized: false,
    });
    // oxlint-disable-next-line no-underscore-dangle -- until then Node keeps the socket's errors for a server of its own
    (socket as TLSSocket & { _releaseControl(): void })._releaseControl();
    guardRecords(socket);
    paceRecords(socket);
    screenCertificates(socket, { initialInput, waitForBudget, remoteSide: "client", verifier: this.#verifier });
    return socket;
  }

  /** Why whoever has connected is refused; undefined: welcome. To be asked once, before anything is done for them. */
  async verifyPeer(socket: TLSSocket): Promise<string | undefined> {
    if (!this.#requiresClientCertificate) return undefined;
    const presented = provenCertificates(socket);
    if (presented.length === 0) return "tls: client didn't provide a certificate";
    return this.#checkClient(presented, socket.remoteAddress);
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
    throw new TlsFileError(
      clientCertFile ?? clientKeyFile ?? "",
      "a client certificate and its key must be given together",
    );
  const keyPair =
    clientCertFile === undefined ? { certFile, keyFile } : { certFile: clientCertFile, keyFile: clientKeyFile };
  const material = new ReloadingTlsMaterial({ ...keyPair, caFile: trustedCaFile, protocol: files }, logger);
  const verifier = isVerified ? new CertificateVerifier(material, SERVER) : undefined;
  return (options) => {
    const secureContext = material.freshContext();
    // With an impossible path the socket fails at once. Naming a server on it would throw, and leave its error to nobody.
    const servername = options.path ? undefined : options.servername;
    // A session that is taken up again shows no certificates.
    const socket = connect({ ...options, servername, secureContext, session: undefined, rejectUnauthorized: false });
    // Not before: Node takes a new handle for each address that it tries.
    socket.prependOnceListener("connect", () => {
      guardRecords(socket);
      screenCertificates(socket, { remoteSide: "server", verifier });
    });
    if (!isVerified) return socket;
    // Node has no other place for a verdict of one's own. What was written before waits until these listeners are through.
    socket.prependOnceListener("secureConnect", () => {
      try {
        const reason = verifyServer(socket, expectedHost(options), files);
        if (reason !== undefined) socket.destroy(new Error(reason));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    return socket;
  };
}

/** As node:tls decides whom a certificate has to name. */
function expectedHost({ servername, host }: ConnectionOptions): string {
  return servername || host || "localhost";
}

/** The names that whoever calls demands of a caller, it demands of whom it calls too: every member is both. */
function verifyServer(socket: TLSSocket, host: string, rules: CertificateRules): string | undefined {
  const [leaf] = provenCertificates(socket);
  if (!leaf) return "tls: server didn't provide a certificate";
  const hostMismatch = verifyHostname(leaf.names, host);
  return hostMismatch === undefined
    ? checkAllowedNames(leaf, rules)
    : `tls: failed to verify certificate: ${hostMismatch}`;
}
