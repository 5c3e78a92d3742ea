import type { IncomingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import type { ResponseConsumer } from "../../lib/memory/response-consumer.ts";
import { STREAM_BYTES } from "../../lib/memory/client-limits.ts";
import type { CallAccount } from "../../lib/memory/call-account.ts";
import { formatRemoteAddress } from "../../lib/ports/guard-socket.ts";
import type { CallContext, CallOrigin } from "../../lib/rpc/service.ts";
import { parseTimeoutMs } from "../../lib/rpc/timeout-header.ts";
import { tlsPeerOf } from "../../lib/rpc/tls-peer.ts";

/** As in grpc-gateway, standard HTTP headers are passed to the gRPC method as metadata whose keys have this prefix. */
const FORWARDED_PREFIX = "grpcgateway-";
const FORWARDED_HEADERS = new Set([
  "accept",
  "authorization",
  "content-type",
  "host",
  "origin",
  "referer",
  "user-agent",
]);
/** Headers with this prefix are passed to the method as metadata. */
const METADATA_PREFIX = "grpc-metadata-";

/** The origin of each connection's calls. Reading a certificate is too slow to repeat for every call. */
const origins = new WeakMap<Socket, CallOrigin>();

/**
 * The number of copies of a response that the gateway keeps in memory: the strings of its JSON and the bytes. Memory for the
 * key-value records and for the protobuf encoding is reserved separately.
 */
export const JSON_COPIES = 2;

/** The context of a call that arrived through the JSON gateway. */
export class GatewayCall implements CallContext, ResponseConsumer {
  readonly host: string;
  /** The client's address and port, for the log. */
  readonly remote: string;
  readonly connection: Socket;
  readonly memory: CallAccount;
  readonly #headers: IncomingHttpHeaders;
  readonly #onCancelled: (() => void)[] = [];
  readonly #onFinished: (() => void)[] = [];
  #isCancelled = false;
  #isFinished = false;

  constructor(headers: IncomingHttpHeaders, socket: Socket, memory: CallAccount) {
    this.memory = memory;
    memory.chargeStanding(STREAM_BYTES);
    this.#headers = headers;
    this.host = socket.remoteAddress ?? "";
    this.remote = formatRemoteAddress(socket);
    this.connection = socket;
  }

  get consumer(): ResponseConsumer {
    return this;
  }

  get origin(): CallOrigin {
    let origin = origins.get(this.connection);
    if (!origin) {
      const commonName = tlsPeerOf(this.connection)?.commonName;
      origin = { remote: this.remote, peerCommonName: () => commonName };
      origins.set(this.connection, origin);
    }
    return origin;
  }

  onFinished(run: () => void): void {
    if (this.#isFinished) run();
    else this.#onFinished.push(run);
  }

  /** Finishes the call after the client has received its response or has disconnected. */
  end(): void {
    this.#isFinished = true;
    this.memory.close();
    for (const run of this.#onFinished.splice(0)) run();
  }

  /** The client's timeout, or undefined if it set none. */
  get timeoutMs(): number | undefined {
    return parseTimeoutMs(this.#header("grpc-timeout"));
  }

  metadata(key: string): string | undefined {
    if (key === "authorization") return this.#header(key);
    if (key.startsWith(FORWARDED_PREFIX)) {
      const name = key.slice(FORWARDED_PREFIX.length);
      return FORWARDED_HEADERS.has(name) ? this.#header(name) : undefined;
    }
    return this.#header(`${METADATA_PREFIX}${key}`);
  }

  /**
   * Returns undefined, because gateway clients authenticate with a token. etcd's gateway does not pass on the client's
   * certificate either.
   */
  peerCommonName(): undefined {
    return undefined;
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  onCancelled(run: () => void): void {
    if (this.#isCancelled) run();
    else this.#onCancelled.push(run);
  }

  cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    for (const run of this.#onCancelled.splice(0)) run();
  }

  #header(name: string): string | undefined {
    const value = this.#headers[name];
    return Array.isArray(value) ? value[0] : value;
  }
}
