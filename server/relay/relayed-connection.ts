import type { Socket } from "node:net";
import { must } from "../base/assert.ts";
import { Http2Session, MAX_EVENTS_A_TURN } from "../grpc/http2-session.ts";
import type { SocketAccounts } from "../grpc/socket-accounts.ts";
import type { ConnectionLimits } from "../http2/connection.ts";
import type { HeaderField } from "../http2/header-field.ts";
import type { RequestEvents } from "../http2/request-events.ts";
import type { RequestHeaders } from "../http2/request-headers.ts";
import type { Stream } from "../http2/stream.ts";
import type { Streams } from "../http2/streams.ts";
import type { ClientGuard } from "../ports/client-guard.ts";
import type { ConnectionAccount } from "../rpc/connection-account.ts";
import { tlsPeerOf } from "../rpc/tls-peer.ts";
import type { Recipient, Tell } from "./mailbox.ts";
import { FREQUENT_FIELDS, type NewHeaders, type Orders, type Reports, type Security } from "./records.ts";

/** Lists of headers that both threads keep for a connection, and the size of each. */
const KNOWN_HEADERS = 8;
const MAX_KNOWN_BYTES = 2048;

const NOTHING = new Uint8Array(0);

/** A stream's owner: the bytes of its answer that have not been reported as sent. */
type Relayed = Stream<number>;

export interface RelayedConnectionOptions {
  readonly guard: ClientGuard;
  readonly accounts: SocketAccounts;
  readonly tell: Tell<Reports>;
  readonly onAdopted: (socket: Socket, security: Security) => void;
}

/** A client's connection in the thread that has its socket. */
export class RelayedConnection implements Recipient<Orders>, RequestEvents<number> {
  readonly #options: RelayedConnectionOptions;
  readonly #tell: Tell<Reports>;
  readonly #work = { name: "relayed connection", fail: () => void this.#socket?.destroy() };
  readonly #knownHeaders: RequestHeaders[] = [];
  /** Streams that have been given something in this letter. */
  readonly #answered = new Set<Relayed>();
  #socket: Socket | undefined;
  #account: ConnectionAccount | undefined;
  #session: Http2Session<number> | undefined;
  #newHeaders = 0;
  #unmarkedEvents = 0;
  #openMarks = 0;
  #toldHeldBytes = 0;
  #toldMovedBytes = 0;

  readonly handlers: Orders = {
    adopt: ({ socket, security }) => {
      this.#socket = socket;
      socket.once("close", () => this.#tell("closed"));
      this.#options.onAdopted(socket, security);
    },
    destroy: () => void this.#socket?.destroy(),
    read: () => void this.#socket?.resume(),
    write: (bytes) => void this.#socket?.write(bytes, () => this.#tell("written")),
    finish: () => void this.#socket?.end(() => this.#tell("written")),
    serve: (limits) => this.#serve(limits),
    respond: (fields, id) => this.#on(id, (streams, stream) => streams.respond(stream, unpacked(fields))),
    send: (bytes, id) =>
      this.#on(id, (streams, stream) => {
        stream.owner = (stream.owner ?? 0) + bytes.length;
        streams.send(stream, bytes);
        this.#answered.add(stream);
      }),
    end: (fields, id) => this.#on(id, (streams, stream) => streams.end(stream, unpacked(fields))),
    consumed: (bytes, id) => this.#on(id, (streams, stream) => streams.consumed(stream, bytes)),
    reset: (code, id) => this.#on(id, (streams, stream) => streams.reset(stream, code)),
    tick: () => this.#session?.tick(),
    drain: () => this.#session?.drain(),
    goOn: () => this.#session?.hold(--this.#openMarks > 1),
  };

  constructor(options: RelayedConnectionOptions) {
    this.#options = options;
    this.#tell = options.tell;
  }

  readonly guarded = (task: () => void): void => {
    this.#options.guard.run(this.#work, task);
    for (const stream of this.#answered) if (stream.waitingBytes === 0) this.onSent(stream);
    this.#answered.clear();
    this.#tellHeld();
  };

  /** The client is let in, and has said what it speaks. With TLS this is another socket than the adopted one. */
  open(socket: Socket, protocol: "http1" | "http2"): void {
    this.#socket = socket;
    this.#account = this.#options.accounts.of(socket);
    this.#tell("opened", { protocol, tlsPeer: tlsPeerOf(socket) });
    if (protocol === "http2") return;
    socket.allowHalfOpen = true;
    socket.once("end", () => this.#tell("ended"));
    socket.on("data", (bytes: Buffer) => {
      socket.pause();
      this.#tell("received", bytes);
    });
  }

  /** Tells the counters if they have changed: by them the member's thread sees whether the client makes progress. */
  look(): void {
    if (!this.#account) return;
    const { link, totals, unsentBytes: unsent } = this.#account;
    const [received, sent] = [link.receivedBytes(), link.sentBytes()];
    if (received + sent === this.#toldMovedBytes && totals.heldBytes === this.#toldHeldBytes) return;
    this.#toldMovedBytes = received + sent;
    this.#toldHeldBytes = totals.heldBytes;
    this.#tell("counted", { received, sent, unsent, unparsed: Math.max(0, totals.heldBytes - unsent) });
  }

  onRequest(stream: Relayed, headers: RequestHeaders, isEnd: boolean): void {
    const slot = this.#knownHeaders.indexOf(headers);
    this.#tell("request", slot < 0 ? this.#introduce(headers) : slot, stream.id);
    this.#countEvent();
    if (isEnd) this.onData(stream, NOTHING, true);
  }

  onData({ id }: Relayed, bytes: Uint8Array, isEnd: boolean): void {
    this.#tell(isEnd ? "lastData" : "data", bytes, id);
    this.#countEvent();
  }

  onReset({ id }: Relayed): void {
    this.#tell("givenUp", undefined, id);
    this.#countEvent();
  }

  onSent(stream: Relayed): void {
    if (stream.owner !== undefined) this.#tell("sent", stream.owner, stream.id);
    stream.owner = undefined;
  }

  #serve(limits: ConnectionLimits): void {
    const socket = must(this.#socket, "a connection is served after it was opened");
    const { accounts } = this.#options;
    this.#session = new Http2Session({ socket, limits, accounts, events: this, guarded: this.guarded });
    socket.on("data", () => this.#tellHeld());
  }

  /** An order for a stream that the client has given up meanwhile is passed over. */
  #on(id: number, act: (streams: Streams<number>, stream: Relayed) => void): void {
    const session = must(this.#session, "streams belong to a session");
    const stream = session.streams.get(id);
    if (!stream) return;
    act(session.streams, stream);
    session.flushSoon();
  }

  #tellHeld(): void {
    if (this.#account?.totals.heldBytes !== this.#toldHeldBytes) this.look();
  }

  #introduce(headers: RequestHeaders): NewHeaders {
    const slot = headers.size <= MAX_KNOWN_BYTES ? this.#newHeaders++ % KNOWN_HEADERS : undefined;
    if (slot !== undefined) this.#knownHeaders[slot] = headers;
    return {
      slot,
      fields: headers.fields,
      isTruncated: headers.isTruncated,
    };
  }

  /** A client may be two shares of a turn ahead of the member's thread; then it waits, as it would in that thread. */
  #countEvent(): void {
    if (++this.#unmarkedEvents < MAX_EVENTS_A_TURN) return;
    this.#unmarkedEvents = 0;
    this.#tell("mark");
    this.#session?.hold(++this.#openMarks > 1);
  }
}

function unpacked(fields: readonly HeaderField[] | number): readonly HeaderField[] {
  return typeof fields === "number" ? must(FREQUENT_FIELDS[fields]) : fields;
}
