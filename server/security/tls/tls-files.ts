import type { Socket } from "node:net";
import { connect, TLSSocket, type ConnectionOptions } from "node:tls";
import { bufferedInput } from "../../lib/ports/buffered-input.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { CLIENT_AUTH, SERVER_AUTH } from "../x509/certificate-chain.ts";
import { CertificateVerifier } from "./verifier.ts";
import { verifyHostname } from "../x509/certificate-names.ts";
import { ClientRules, checkAllowedNames, type CertificateRules } from "../x509/certificate-rules.ts";
import { guardRecords } from "./guard-records.ts";
import { mayWantTickets } from "./handshake-screen.ts";
import { paceRecords } from "./pace-records.ts";
import { provenCertificates, screenCertificates, type Resumption } from "./screen-certificates.ts";
import { rotatingTicketKeys, type TicketKeys } from "./session-tickets.ts";
import {
  HeldTlsMaterial,
  ReloadingTlsMaterial,
  TlsFileError,
  type TlsMaterial,
  type TlsProtocol,
} from "./tls-material.ts";

/**
 * The TLS settings of one port: its certificate files, and the rules for the remote side's certificates. `ServerTls`
 * and `clientTls` use them to set up connections. The names follow etcd's flags.
 */
export interface TlsFiles extends TlsProtocol, CertificateRules {
  /** The certificate that this port presents on incoming connections. */
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** The certificate for outgoing connections. Defaults to `certFile`. */
  readonly clientCertFile?: string | undefined;
  readonly clientKeyFile?: string | undefined;
  /** The CAs that verify the remote side. Defaults to the system's CAs. */
  readonly trustedCaFile?: string | undefined;
  /** Whether clients must present a certificate. As in etcd, setting `trustedCaFile` also requires one. */
  readonly clientCertAuth?: boolean | undefined;
}

/** The listening side of TLS. Certificates are read again for new connections when their files have changed. */
export class ServerTls {
  readonly files: TlsFiles;
  readonly ticketKeys: TicketKeys;
  readonly #material: HeldTlsMaterial;
  readonly #requiresClientCertificate: boolean;
  readonly #verifier: CertificateVerifier;
  readonly #rules: ClientRules;

  /**
   * With a logger, it reads the files itself, and throws a TlsFileError if one is unusable. An I/O thread passes the
   * material that the main thread has read, and its ticket keys.
   */
  constructor(files: TlsFiles, source: Logger | HeldTlsMaterial, ticketKeys = rotatingTicketKeys()) {
    const { certFile, keyFile, trustedCaFile, clientCertAuth = false } = files;
    this.files = files;
    this.ticketKeys = ticketKeys;
    this.#material =
      source instanceof HeldTlsMaterial
        ? source
        : new ReloadingTlsMaterial({ certFile, keyFile, caFile: trustedCaFile, protocol: files }, source);
    this.#verifier = new CertificateVerifier(this.#material, CLIENT_AUTH);
    this.#rules = new ClientRules(files);
    this.#requiresClientCertificate = clientCertAuth || trustedCaFile !== undefined;
  }

  /** Returns the contents of the files for a new connection. It is the same object until they change. */
  freshMaterial(): TlsMaterial {
    return this.#material.fresh();
  }

  /**
   * Starts the TLS handshake on a connection. Further handshake input is processed only after `waitForBudget` resolves,
   * so that the caller can limit the time spent on handshakes. The returned socket emits "secure" when the handshake is
   * complete, and the caller must then check it with `verifyPeer`.
   */
  accept(tcpSocket: Socket, protocols: readonly string[], waitForBudget: (bytes: number) => Promise<void>): TLSSocket {
    // Take the buffered input first, because Node would pass it to OpenSSL before `screenCertificates` has checked it.
    const initialInput = bufferedInput(tcpSocket);
    const socket = new TLSSocket(tcpSocket, {
      isServer: true,
      // Tickets would add a twentieth to the handshakes of etcd's clients, which never use them.
      secureContext: this.#material.freshContext({ hasTickets: mayWantTickets(initialInput) }),
      ALPNProtocols: [...protocols],
      requestCert: this.#requiresClientCertificate,
      // `CertificateVerifier` decides instead of OpenSSL, whose rules differ from those of Go and etcd.
      rejectUnauthorized: false,
    });
    // oxlint-disable-next-line no-underscore-dangle -- without this call, Node reports errors only to a tls.Server
    (socket as TLSSocket & { _releaseControl(): void })._releaseControl();
    guardRecords(socket);
    paceRecords(socket);
    const resumption = { keys: this.ticketKeys, findChain: this.#findResumableChain };
    screenCertificates(socket, {
      initialInput,
      waitForBudget,
      remoteSide: "client",
      verifier: this.#verifier,
      resumption,
    });
    return socket;
  }

  /**
   * Returns the reason for rejecting the client, or undefined if it is accepted. Call it once, before serving the
   * connection.
   */
  async verifyPeer(socket: TLSSocket): Promise<string | undefined> {
    if (!this.#requiresClientCertificate) return undefined;
    const presented = provenCertificates(socket, "client");
    if (presented.length === 0) return "tls: client didn't provide a certificate";
    return this.#rules.check(presented, socket.remoteAddress);
  }

  /**
   * `verifyPeer` applies the rules to a resumed session too. A revoked certificate is already declined here, because its
   * client may have a new one by now.
   */
  readonly #findResumableChain: Resumption["findChain"] = (isNamed) => {
    if (!this.#requiresClientCertificate) return [];
    const chain = this.#verifier.accepted.findLast(isNamed);
    return chain && (this.#verifier.verify(chain) ?? this.#rules.checkRevocation(chain)) === undefined
      ? chain
      : undefined;
  };
}

/** Opens a TLS connection. Unless verification is disabled, the server is verified before any data is sent. */
export type TlsConnect = (options: ConnectionOptions) => TLSSocket;

/**
 * Creates the client side of TLS. Each new connection uses the current contents of the files. Throws a TlsFileError if
 * a file is unusable.
 */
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
  const verifier = isVerified ? new CertificateVerifier(material, SERVER_AUTH) : undefined;
  return (options) => {
    const secureContext = material.freshContext();
    // With an invalid path, the socket fails immediately. Setting a server name on it would then throw and leave the
    // socket's error unhandled.
    const servername = options.path ? undefined : options.servername;
    // Sessions are never resumed, because the server presents no certificates in a resumed session.
    const socket = connect({ ...options, servername, secureContext, session: undefined, rejectUnauthorized: false });
    // Wait until the socket is connected, because Node creates a new handle for each address that it tries.
    socket.prependOnceListener("connect", () => {
      guardRecords(socket);
      screenCertificates(socket, { remoteSide: "server", verifier });
    });
    if (!isVerified) return socket;
    // Node has no other hook for custom verification. Earlier writes are not sent until these listeners have run.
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

/** Returns the host name that the server's certificate must have, chosen as in node:tls. */
function expectedHost({ servername, host }: ConnectionOptions): string {
  return servername || host || "localhost";
}

/**
 * Returns the reason for rejecting the server, or undefined if it is accepted. The allowed names for clients also apply
 * to servers, because every member is both.
 */
function verifyServer(socket: TLSSocket, host: string, rules: CertificateRules): string | undefined {
  const [leaf] = provenCertificates(socket, "server");
  if (!leaf) return "tls: server didn't provide a certificate";
  const hostMismatch = verifyHostname(leaf.names, host);
  return hostMismatch === undefined
    ? checkAllowedNames(leaf, rules)
    : `tls: failed to verify certificate: ${hostMismatch}`;
}
