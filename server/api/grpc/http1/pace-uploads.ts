import type { IncomingMessage, Server as HttpServer, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { CallAccount } from "../../../lib/memory/call-account.ts";
import { MAX_UNDECLARED_BYTES, TINY_BYTES, UNDECLARED_REQUEST_BYTES } from "../../../lib/memory/client-limits.ts";
import type { IncomingRequest } from "../../../lib/memory/transport.ts";
import { holdInput } from "../listener/paced-input.ts";
import { sentBytes } from "../listener/sent-bytes.ts";
import type { SocketAccounts } from "../listener/socket-accounts.ts";

/**
 * Makes large HTTP/1.1 bodies and WebSocket messages wait for the budget for requests. The server does not read a
 * connection while its request waits, so TCP slows the sender.
 */
export function paceUploads(server: HttpServer, accounts: SocketAccounts): void {
  const connections = new WeakMap<Socket, ConnectionUploads>();
  server.on("connection", (socket: Socket) => connections.set(socket, new ConnectionUploads(socket, accounts)));
  server.on("request", (request, response) => {
    const length = Number(request.headers["content-length"]);
    if (length > TINY_BYTES) connections.get(request.socket)?.onLargeBody(length, request, response);
    else if ("transfer-encoding" in request.headers)
      response.once("close", () => connections.get(request.socket)?.endUndeclared());
  });
}

/** The uploads of one connection. Input without a declared length counts as one if much of it goes unanswered. */
class ConnectionUploads {
  readonly socket: Socket;
  readonly accounts: SocketAccounts;
  /** The input that has reached the parser. The socket's own count does not grow while a busy member catches up. */
  deliveredBytes = 0;
  readonly #declared = new Set<Upload>();
  #undeclared: Upload | undefined;
  #unansweredBytes = 0;
  #sentBytes = 0;

  constructor(socket: Socket, accounts: SocketAccounts) {
    this.socket = socket;
    this.accounts = accounts;
    socket.on("data", ({ length }: Buffer) => this.#onInput(length));
    // A response that is queued behind another does not close with its socket.
    socket.once("close", () => {
      for (const upload of [...this.#declared, this.#undeclared]) upload?.end();
    });
  }

  onLargeBody(length: number, request: IncomingMessage, response: ServerResponse): void {
    const upload = new Upload(this, length, request);
    this.#declared.add(upload);
    response.once("close", () => {
      this.#declared.delete(upload);
      upload.end();
    });
  }

  endUndeclared(): void {
    this.#undeclared?.end();
    this.#undeclared = undefined;
    this.#unansweredBytes = 0;
    this.#sentBytes = sentBytes(this.socket);
  }

  #onInput(bytes: number): void {
    this.deliveredBytes += bytes;
    if (this.#declared.size > 0) return;
    this.#unansweredBytes += bytes;
    if (this.#unansweredBytes <= MAX_UNDECLARED_BYTES) return;
    if (sentBytes(this.socket) === this.#sentBytes) this.#undeclared ??= new Upload(this, UNDECLARED_REQUEST_BYTES);
    else this.endUndeclared();
  }
}

/** One request's reservation. The socket's input is held back while it waits. */
class Upload implements IncomingRequest {
  readonly #connection: ConnectionUploads;
  readonly #memory: CallAccount;
  readonly #request: IncomingMessage | undefined;
  #resumeInput: (() => void) | undefined;

  constructor(connection: ConnectionUploads, bytes: number, request?: IncomingMessage) {
    this.#request = request;
    const { socket, accounts } = connection;
    this.#connection = connection;
    this.#memory = accounts.openCall(socket);
    if (!this.#memory.beginUpload(bytes, this)) this.#resumeInput = holdInput(socket);
  }

  get isIncomplete(): boolean {
    return this.#request?.complete === false;
  }

  receivedBytes(): number {
    return this.#connection.deliveredBytes;
  }

  onAdmitted(): void {
    this.#resumeInput?.();
    this.#resumeInput = undefined;
  }

  /** HTTP/1.1 cannot drop a request and keep its connection. */
  refuse(): void {
    this.#memory.close();
    const { socket, accounts } = this.#connection;
    accounts.memory.evict(accounts.forSocket(socket), "too many requests are waiting for memory");
  }

  end(): void {
    this.#memory.close();
    this.onAdmitted();
  }
}
