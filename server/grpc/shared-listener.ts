import { createServer, type Server as NetServer, type Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { ClientGuard } from "../ports/client-guard.ts";
import { guardSocket, formatRemoteAddress } from "../ports/guard-socket.ts";
import { HANDSHAKES, SHORT_WORK } from "../scheduling/limits.ts";
import { WorkQueue } from "../scheduling/work-queue.ts";
import { eventLoop } from "../timers/event-loop.ts";
import type { ConnectionLimiter } from "./connection-limiter.ts";
import { peekFirstBytes, TLS_CLOSED_MESSAGE } from "./first-bytes.ts";
import { bindIfIpv4, type ListenTarget } from "./listen-target.ts";
import { TLS_BYTES } from "../memory/limits.ts";
import type { SocketAccounts } from "./socket-accounts.ts";
import { underlyingSocket } from "./underlying-socket.ts";

const BACKLOG = 4096;
const HTTP2_PREFACE_START = "PRI";
/** The first byte of a TLS connection. */
const TLS_HANDSHAKE = 0x16;
/** A byte of an unfinished handshake is in memory so many times, as measured: in our buffers and in OpenSSL's. */
const HANDSHAKE_COPIES = 4;

/** The listening side of TLS. */
export interface ListenerTls {
  /** Begins a handshake whose later input, of so many bytes, waits for `turn`. The result emits "secure" when it is done. */
  accept(plain: Socket, protocols: readonly string[], waitForTimeSlice: (bytes: number) => Promise<void>): TLSSocket;
  /** Why whoever has shown its certificate is refused after all; undefined: welcome. */
  readonly verifyPeer: (socket: TLSSocket) => Promise<string | undefined>;
}

/** Where a connection goes once its first bytes are known. They are put back before the hand-over. */
export interface Protocols {
  /** Each connection is work of its own, with all that it brings with it. */
  readonly guard: ClientGuard;
  /** Without it there is no limit. */
  readonly limiter?: ConnectionLimiter | undefined;
  /** Count what a connection holds until it is handed over. Without them there is no limit. */
  readonly accounts?: SocketAccounts | undefined;
  readonly http1: (socket: Socket) => void;
  readonly http2: (socket: Socket) => void;
  /** A connection that ended or failed before it was handed over. */
  readonly onRejected: (error: Error, remote: string) => void;
}

export interface ListenerOptions {
  /** With TLS, connections without it are taken, too: the first byte tells them apart. */
  readonly alsoPlain?: boolean;
}

/** Serves gRPC and plain HTTP on one port, as etcd does. The HTTP/2 preface distinguishes them. */
export class SharedListener {
  readonly #server: NetServer;
  readonly #sockets = new Set<Socket>();
  readonly #handshakes = new WorkQueue(eventLoop, HANDSHAKES);
  /** New connections do not wait in `requestWork`, so that a flood of requests cannot keep peers or clients from connecting. */
  readonly #arrivals = new WorkQueue(eventLoop, SHORT_WORK);
  #isStopped = false;

  constructor(protocols: Protocols, tls: ListenerTls | undefined, { alsoPlain = false }: ListenerOptions = {}) {
    this.#server = createServer({ noDelay: true }, (socket) => {
      if (protocols.limiter?.admit(socket) === false) return void socket.destroy();
      this.#track(socket);
      protocols.accounts?.countOpen(socket);
      if (!tls) guardSocket(protocols.guard, socket, () => this.#serve(socket, protocols, tls));
      else guardSocket(protocols.guard, socket, () => this.#serveTls(socket, protocols, tls, alsoPlain));
    });
  }

  /** Resolves once the port accepts connections; rejects with the system's error if it cannot be had. */
  async listen(target: ListenTarget): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(bindIfIpv4(target), BACKLOG, () => {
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

  /** Serves a connection after its handshake; one that begins without, at once, if that is allowed. */
  async #serveTls(plain: Socket, protocols: Protocols, tls: ListenerTls, alsoPlain: boolean): Promise<void> {
    const first = await peekFirstBytes(plain).catch(() => undefined);
    if (first === undefined) return void plain.destroy();
    if (alsoPlain && first[0] !== TLS_HANDSHAKE) return this.#serve(plain, protocols, tls);
    const remote = formatRemoteAddress(plain);
    const account = protocols.accounts?.of(plain);
    const connection = {
      get isCancelled(): boolean {
        return plain.destroyed;
      },
    };
    const waitForTimeSlice = (bytes: number): Promise<void> => {
      account?.add(HANDSHAKE_COPIES * bytes, 0);
      return this.#handshakes.next(connection, plain.remoteAddress);
    };
    await waitForTimeSlice(first.length);
    // Node has gone on reading meanwhile.
    account?.add(TLS_BYTES + HANDSHAKE_COPIES * (plain.readableLength - first.length), 0);
    if (plain.destroyed) return;
    const socket = tls.accept(plain, ["h2", "http/1.1"], waitForTimeSlice);
    this.#track(socket);
    const onClose = (): void => onError(new Error(TLS_CLOSED_MESSAGE));
    const onError = (error: NodeJS.ErrnoException): void => {
      socket.off("close", onClose).destroy();
      if (!this.#isStopped)
        protocols.onRejected(
          error.code === "ECONNRESET" ? new Error(TLS_CLOSED_MESSAGE) : translateTlsAlert(error),
          remote,
        );
    };
    socket.once("error", onError).once("close", onClose);
    socket.once("secure", () => {
      socket.off("error", onError).off("close", onClose);
      void this.#serve(socket, protocols, tls);
    });
  }

  /**
   * Hands a connection on once it has spoken. Only then are the names in its certificate judged: a caller that refuses ours hangs up
   * before it says anything, and that is what the log should tell.
   */
  async #serve(socket: Socket, protocols: Protocols, tls: ListenerTls | undefined): Promise<void> {
    socket.setNoDelay(true);
    let protocol: "http1" | "http2" | undefined;
    try {
      protocol = await detectProtocol(socket);
      const refusal = protocol && socket instanceof TLSSocket ? await tls?.verifyPeer(socket) : undefined;
      if (refusal !== undefined) throw new Error(refusal);
    } catch (error) {
      // Who closes the port hangs up on everybody; that is nobody's failure.
      if (!this.#isStopped) protocols.onRejected(translateTlsAlert(error as Error), formatRemoteAddress(socket));
      socket.destroy();
      return;
    }
    await this.#arrivals.next();
    protocols.accounts?.release(underlyingSocket(socket));
    if (protocol !== undefined && !socket.destroyed) protocols[protocol](socket);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    // Between the first bytes and the hand-over nobody else listens: a client that goes away is no failure of ours.
    socket.on("error", () => undefined);
    socket.once("close", () => {
      this.#sockets.delete(socket);
    });
  }
}

/** OpenSSL's alerts as etcd says them: an alert is the other side's word on us. */
function translateTlsAlert(error: Error): Error {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  const alert = /^ERR_SSL_(?:TLSV1|TLSV13|SSLV3|SSL\/TLS|TLS)_ALERT_(.+)$/.exec(code)?.[1];
  if (alert === undefined) return error;
  const description =
    alert === "UNKNOWN_CA" ? "unknown certificate authority" : alert.toLowerCase().replaceAll("_", " ");
  return new Error(`remote error: tls: ${description}`, { cause: error });
}

/**
 * The protocol that a connection's first bytes belong to; undefined: it ended or said nothing for too long. The HTTP/2
 * preface begins with `PRI`, which no HTTP/1 method does. Rejects if the connection fails, or if TLS was agreed on and then
 * not used.
 */
async function detectProtocol(socket: Socket): Promise<"http1" | "http2" | undefined> {
  const first = await peekFirstBytes(socket, canDetectProtocol);
  if (first === undefined) return undefined;
  return matchesHttp2Preface(first) ? "http2" : "http1";
}

/** Some clients send their first byte alone, and `POST` begins as `PRI` does. */
function canDetectProtocol(first: Buffer): boolean {
  return first.length >= HTTP2_PREFACE_START.length || !matchesHttp2Preface(first);
}

/** Whether it may become the preface of HTTP/2, as far as it goes. */
function matchesHttp2Preface(first: Buffer): boolean {
  return HTTP2_PREFACE_START.startsWith(first.toString("latin1", 0, HTTP2_PREFACE_START.length));
}
