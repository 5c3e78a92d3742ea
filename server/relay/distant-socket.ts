import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { Session, SessionParts } from "../grpc/session.ts";
import type { Protocols } from "../grpc/shared-listener.ts";
import { guardSocket, remoteOf } from "../ports/guard-socket.ts";
import type { TlsPeer } from "../rpc/tls-peer.ts";
import { DistantSession, type SessionReports } from "./distant-session.ts";
import type { Recipient, Tell } from "./mailbox.ts";
import { WINDOW_BYTES, type Orders, type Reports } from "./records.ts";

/** Stands in the member's thread for a socket in another one: its bytes after TLS for HTTP/1.1, and its requests for HTTP/2. */
export class DistantSocket extends Duplex implements Recipient<Reports> {
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  readonly guarded: (task: () => void) => void;
  tlsPeer: TlsPeer | undefined;
  bytesRead = 0;
  bytesSent = 0;
  readonly #tell: Tell<Orders>;
  readonly #protocols: Protocols;
  #session: SessionReports | undefined;
  #onWritten: (() => void) | undefined;

  readonly handlers: Reports = {
    opened: ({ protocol, tlsPeer }) => {
      this.tlsPeer = tlsPeer;
      guardSocket(this.#protocols.guard, this, () => this.#protocols[protocol](this.asSocket));
    },
    closed: () => void this.destroy(),
    counted: (counters) => {
      this.bytesSent = counters.sent;
      if (!this.#session) return;
      this.bytesRead = counters.received;
      this.#session.counted(counters);
    },
    received: (bytes) => {
      this.bytesRead += bytes.length;
      this.push(bytes);
    },
    ended: () => {
      // The member does not serve yet, and may not for long: probes that have given up must not pile up.
      if (this.listenerCount("data") === 0) return void this.destroy();
      this.push(null);
      // As a socket does: the end is told even while it is paused.
      this.read(0);
    },
    written: () => this.#onWritten?.(),
    request: (headers, id) => this.#session?.request(headers, id),
    data: (bytes, id) => this.#session?.data(bytes, id),
    lastData: (bytes, id) => this.#session?.lastData(bytes, id),
    givenUp: (nothing, id) => this.#session?.givenUp(nothing, id),
    sent: (bytes, id) => this.#session?.sent(bytes, id),
    mark: () => this.#tell("goOn"),
  };

  constructor({ remoteAddress, remotePort }: Socket, tell: Tell<Orders>, protocols: Protocols) {
    super({ allowHalfOpen: false });
    this.remoteAddress = remoteAddress;
    this.remotePort = remotePort;
    this.#tell = tell;
    this.#protocols = protocols;
    const work = { name: `connection from ${remoteOf(this)}`, fail: () => void this.destroy() };
    this.guarded = (task) => protocols.guard.run(work, task);
  }

  /** It is one in all that Node's HTTP server and ours use. */
  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  openSession<Owner>(parts: SessionParts<Owner>): Session<Owner> {
    return (this.#session = new DistantSession(parts, this.#tell));
  }

  override _read(): void {
    this.#tell("read");
  }

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    this.#writeFrom(0, bytes, done);
  }

  override _final(done: () => void): void {
    this.#onWritten = done;
    this.#tell("finish");
  }

  /** Node's HTTP server ends a connection by this, so that no client can keep it half open. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#session = undefined;
    this.#tell("destroy");
    done(error);
  }

  #writeFrom(from: number, bytes: Buffer, done: () => void): void {
    const to = from + WINDOW_BYTES;
    this.#onWritten = to < bytes.length ? () => this.#writeFrom(to, bytes, done) : done;
    this.#tell("write", bytes.subarray(from, to));
  }
}
