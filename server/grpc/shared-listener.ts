import { createServer, type Server as NetServer, type Socket } from "node:net";
import { createServer as createTlsServer, TLSSocket, type Server as TlsServer, type TlsOptions } from "node:tls";
import type { ClientGuard } from "../ports/client-guard.ts";
import { guardSocket, remoteOf } from "../ports/guard-socket.ts";
import type { ConnectionShare } from "./connection-share.ts";
import { firstBytes, HUNG_UP } from "./first-bytes.ts";
import { HandshakeRow } from "./handshake-row.ts";
import type { ListenTarget } from "./listen-target.ts";
import { socketBeneath } from "./socket-beneath.ts";

const HTTP2_BEGINNING = "PRI";
/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;

/** The listening side of TLS; `attach` lets it renew its certificates. */
export interface ListenerTls {
  readonly options: TlsOptions;
  attach(server: TlsServer): void;
  /** Why whoever has shown its certificate is refused after all; undefined: welcome. */
  readonly refusalOf: (socket: TLSSocket) => Promise<string | undefined>;
}

/** Where a connection goes once its first bytes are known. They are put back before the hand-over. */
export interface Protocols {
  /** Each connection is work of its own, with all that it brings with it. */
  readonly guard: ClientGuard;
  /** Without it there is no limit. */
  readonly share?: ConnectionShare | undefined;
  readonly http1: (socket: Socket) => void;
  readonly http2: (socket: Socket) => void;
  /** A connection that ended or failed before it was handed over. */
  readonly onRejected: (error: Error, remote: string) => void;
}

export interface ListenerOptions {
  /** With TLS, connections without it are taken, too: the first byte tells them apart. */
  readonly alsoPlain?: boolean;
  /** Takes each connection before it is read. `admit` is given what stands for it from then on; false: there is no room. */
  readonly handOver?: ((socket: Socket, admit: (standIn: Socket) => boolean) => void) | undefined;
}

/** One port for gRPC and plain HTTP, as etcd has it: the HTTP/2 preface tells them apart. */
export class SharedListener {
  readonly #server: NetServer;
  readonly #sockets = new Set<Socket>();
  readonly #handshakes = new HandshakeRow();
  #isStopped = false;

  constructor(
    protocols: Protocols,
    tls: ListenerTls | undefined,
    { alsoPlain = false, handOver }: ListenerOptions = {},
  ) {
    const accept = (socket: Socket): void => {
      this.#track(socket);
      socket.setNoDelay(true);
      void this.#serve(socket, protocols, tls);
    };
    const admit = (socket: Socket): boolean => {
      if (protocols.share?.take(socket) === false) return false;
      this.#track(socket);
      return true;
    };
    const tlsServer = tls && this.#tlsServer(tls, protocols, accept);
    this.#server = createServer({ noDelay: true, pauseOnConnect: handOver !== undefined }, (socket) => {
      if (handOver) handOver(socket, admit);
      else if (!admit(socket)) socket.destroy();
      else if (!tlsServer) guardSocket(protocols.guard, socket, () => accept(socket));
      else guardSocket(protocols.guard, socket, () => this.#secure(socket, tlsServer, alsoPlain ? accept : undefined));
    });
  }

  /** Serves a connection that was accepted elsewhere. */
  adopt(socket: Socket): void {
    this.#server.emit("connection", socket);
  }

  /** Resolves once the port accepts connections; rejects with the system's error if it cannot be had. */
  async listen(target: ListenTarget): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ ...target, backlog: 4096 }, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
  }

  /** The port that was bound; useful where 0 was asked for. */
  port(): number {
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : 0;
  }

  /** Accepts no more; open connections go on. */
  stopAccepting(): void {
    this.#isStopped = true;
    this.#server.close();
  }

  /** Cuts every connection. */
  destroyConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Hands a connection to the server with TLS when its handshake has a turn; one that begins without to `acceptPlain`, if there is that. */
  async #secure(socket: Socket, tlsServer: TlsServer, acceptPlain?: (socket: Socket) => void): Promise<void> {
    const first = await firstBytes(socket).catch(() => undefined);
    if (first === undefined) socket.destroy();
    else if (acceptPlain && first[0] !== TLS_HANDSHAKE) acceptPlain(socket);
    else {
      await this.#handshakes.turn(socket);
      tlsServer.emit("connection", socket);
    }
  }

  /**
   * Hands a connection on once it has spoken. Only then is its certificate judged: a caller that refuses ours hangs up
   * before it says anything, and that is what the log should tell.
   */
  async #serve(socket: Socket, protocols: Protocols, tls: ListenerTls | undefined): Promise<void> {
    let protocol: "http1" | "http2" | undefined;
    try {
      protocol = await sniff(socket);
      const refusal = protocol && socket instanceof TLSSocket ? await tls?.refusalOf(socket) : undefined;
      if (refusal !== undefined) throw new Error(refusal);
    } catch (error) {
      // Who closes the port hangs up on everybody; that is nobody's failure.
      if (!this.#isStopped) protocols.onRejected(inWords(error as Error), remoteOf(socket));
      socket.destroy();
      return;
    }
    if (protocol !== undefined && !socket.destroyed) protocols[protocol](socket);
  }

  /** Never listens: it is handed its connections. */
  #tlsServer(tls: ListenerTls, protocols: Protocols, accept: (socket: Socket) => void): TlsServer {
    const server = createTlsServer({ ...tls.options, ALPNProtocols: ["h2", "http/1.1"] });
    tls.attach(server);
    server.on("secureConnection", accept);
    server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
      protocols.onRejected(handshakeFailure(error, socket), remoteOf(socket));
    });
    return server;
  }

  #track(socket: Socket): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    // Between the first bytes and the hand-over nobody else listens: a client that goes away is no failure of ours.
    socket.on("error", () => undefined);
    socket.once("close", () => {
      this.#sockets.delete(socket);
    });
  }
}

/**
 * Why there was no handshake. A caller that begins one and leaves is told from a probe of the port, which says nothing at
 * all. A TLSSocket that is gone has forgotten its counters, the socket beneath it has not.
 */
function handshakeFailure(error: Error, socket: TLSSocket): Error {
  const isHungUp = (error as NodeJS.ErrnoException).code === "ECONNRESET" && socketBeneath(socket).bytesRead > 0;
  return isHungUp ? new Error(HUNG_UP, { cause: error }) : inWords(error);
}

/** OpenSSL's alerts as etcd says them: an alert is the other side's word on us. */
function inWords(error: Error): Error {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  const alert = /^ERR_SSL_(?:TLSV1|TLSV13|SSLV3|SSL\/TLS|TLS)_ALERT_(.+)$/.exec(code)?.[1];
  if (alert === undefined) return error;
  const words = alert === "UNKNOWN_CA" ? "unknown certificate authority" : alert.toLowerCase().replaceAll("_", " ");
  return new Error(`remote error: tls: ${words}`, { cause: error });
}

/**
 * The protocol that a connection's first bytes belong to; undefined: it ended or said nothing for too long. The HTTP/2
 * preface begins with `PRI`, which no HTTP/1 method does. Rejects if the connection fails, or if TLS was agreed on and then
 * not used.
 */
async function sniff(socket: Socket): Promise<"http1" | "http2" | undefined> {
  const first = await firstBytes(socket, isTelling);
  if (first === undefined) return undefined;
  return isHttp2(first) ? "http2" : "http1";
}

/** Some clients send their first byte alone, and `POST` begins as `PRI` does. */
function isTelling(first: Buffer): boolean {
  return first.length >= HTTP2_BEGINNING.length || !isHttp2(first);
}

/** Whether it may become the preface of HTTP/2, as far as it goes. */
function isHttp2(first: Buffer): boolean {
  return HTTP2_BEGINNING.startsWith(first.toString("latin1", 0, HTTP2_BEGINNING.length));
}
