import { Agent as HttpAgent, request as requestHttp } from "node:http";
import type { AgentOptions as HttpAgentOptions, ClientRequest, IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import type { IncomingHttpHeaders } from "node:http";
import type { LookupFunction } from "node:net";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { Clock } from "../../lib/ports/clock.ts";
import { PeerCallError } from "../../lib/ports/peer-call-error.ts";
import { ACCEPTS_TLS_HEADER, DialSchemes, type PeerSecurity } from "./dial-schemes.ts";
import { fixedLookup, type PodAddresses } from "./pod-addresses.ts";
import { readMessage } from "./read-message.ts";

/** A peer closes an idle connection after this time. */
export const PEER_IDLE_MS = 5000;
/**
 * This client closes an idle connection earlier, so that it sends no request on a closing one. The time must exceed the
 * 4 seconds between a member's polls of its peers, or each poll would cost a TLS handshake.
 */
const IDLE_CONNECTION_MS = 4500;
/** The maximum number of idle connections that are kept for one peer URL. It covers renewals and other calls together. */
const MAX_IDLE_CONNECTIONS = 104;
/** The TCP keepalive time. The kernel closes a connection after about ten probes without a response. */
const TCP_KEEPALIVE_MS = 5000;
/** The size limit of a response. The /members endpoint returns the largest responses. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** Opens a TLS connection to a peer. Nothing is sent to a peer that fails verification. */
export type PeerTls = (options: ConnectionOptions) => TLSSocket;

export interface PeerClientOptions {
  readonly tls?: PeerTls | undefined;
  /** When to use TLS. By default, the scheme of each URL decides. */
  readonly security?: PeerSecurity | undefined;
  /** The source address of connections. By default, the system chooses it. */
  readonly localAddress?: string | undefined;
  /** The addresses that take precedence over DNS, if the member runs in a pod. */
  readonly podAddresses?: PodAddresses | undefined;
  readonly clock: Clock;
  readonly dialTimeoutMs: number;
}

export interface PeerRequest {
  readonly method: "GET" | "POST";
  /** One of the peer's URLs. */
  readonly url: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface PeerCall extends PeerRequest {
  readonly body?: Uint8Array | string | undefined;
  readonly timeoutMs: number;
  /**
   * Whether the request is safe to retry. It may then arrive twice, because a connection can break after the peer has
   * received it.
   */
  readonly isIdempotent?: boolean;
}

export interface PeerResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Sends HTTP requests to peers, over pooled or dedicated connections. */
export class PeerClient {
  readonly #options: PeerClientOptions;
  readonly #pooledAgents: Agents;
  readonly #dedicatedAgents: Agents;
  readonly #schemes: DialSchemes;
  #plaintextPeerSeenMs = -Infinity;

  constructor(options: PeerClientOptions) {
    this.#options = options;
    this.#schemes = new DialSchemes(options.security ?? "by-url-scheme");
    const poolOptions = {
      keepAlive: true,
      timeout: IDLE_CONNECTION_MS,
      // Node subtracts this from the time that a Kvorum peer announces, and uses the result if it is shorter.
      agentKeepAliveTimeoutBuffer: PEER_IDLE_MS - IDLE_CONNECTION_MS,
      maxFreeSockets: MAX_IDLE_CONNECTIONS,
    };
    this.#pooledAgents = createAgents(poolOptions, options.tls);
    this.#dedicatedAgents = createAgents({ keepAlive: false }, options.tls);
  }

  /** The monotonic time of the last response from a peer that has no TLS. */
  get plaintextPeerSeenMs(): number {
    return this.#plaintextPeerSeenMs;
  }

  /** Starts a long-running request on a dedicated connection. The caller must end it. */
  open(request: PeerRequest): ClientRequest {
    return this.#start(request, this.#dedicatedAgents).request;
  }

  /** Sends a request over a pooled connection and reads the whole response. Rejects with a PeerCallError. */
  async call(call: PeerCall): Promise<PeerResponse> {
    const deadlineMs = this.#options.clock.monotonicMs() + call.timeoutMs;
    // Without a Content-Length header, Node sends the body of a GET as if it were the next request.
    const lengthHeader = call.body === undefined ? {} : { "Content-Length": String(Buffer.byteLength(call.body)) };
    let hasSwitchedScheme = false;
    for (;;) {
      const { request, attempt } = this.#start(
        { ...call, headers: { ...call.headers, ...lengthHeader } },
        this.#pooledAgents,
      );
      try {
        return await this.#sendAndAwaitResponse(request, call, deadlineMs - this.#options.clock.monotonicMs());
      } catch (error) {
        // The peer closed the pooled connection just as it was reused.
        if (call.isIdempotent && request.reusedSocket && isReset(error)) continue;
        if (call.isIdempotent && attempt.canSwitchScheme && !hasSwitchedScheme) {
          hasSwitchedScheme = true;
          continue;
        }
        throw new PeerCallError(`${call.method} ${call.url}${call.path}: ${(error as Error).message}`, {
          cause: error,
        });
      }
    }
  }

  /** Closes all connections. */
  close(): void {
    for (const { http, https } of [this.#pooledAgents, this.#dedicatedAgents]) {
      http.destroy();
      https.destroy();
    }
  }

  #start({ method, url, path, headers }: PeerRequest, { http, https }: Agents): StartedRequest {
    const target = parseTarget(url);
    const address = Object.values(target.options).join(":");
    const useTls = this.#schemes.shouldUseTls(address, target.isTls);
    const { localAddress, podAddresses } = this.#options;
    const learned = this.#learnedAddress(target);
    const lookup = "host" in target.options && (learned?.lookup ?? podAddresses?.aliasLookup(target.options.host));
    const options = {
      ...target.options,
      method,
      path,
      headers,
      ...(localAddress !== undefined && { localAddress }),
      ...(lookup && { lookup }),
    };
    const request = useTls ? requestHttps({ ...options, agent: https }) : requestHttp({ ...options, agent: http });
    this.#setDialTimeout(request, useTls ? "secureConnect" : "connect");
    if (learned) onWrongAddress(request, learned.forget);
    return { request, attempt: this.#trackScheme(request, address, useTls) };
  }

  #learnedAddress({ options }: Target): { readonly lookup: LookupFunction; readonly forget: () => void } | undefined {
    const { podAddresses } = this.#options;
    if (!podAddresses || !("host" in options)) return undefined;
    const address = podAddresses.addressOf(options.host);
    if (address === undefined) return undefined;
    return { lookup: fixedLookup(address), forget: () => podAddresses.forget(options.host, address) };
  }

  /**
   * Uses a failed connection to learn whether the peer expects TLS or plaintext. If both are allowed, a member must
   * still reach a peer that has no TLS yet.
   */
  #trackScheme(request: ClientRequest, address: string, useTls: boolean): Attempt {
    const attempt = { canSwitchScheme: false };
    let isConnected = false;
    let hasResponded = false;
    request.once("socket", (socket) => {
      isConnected = !socket.connecting;
      hasResponded = request.reusedSocket;
      if (socket.connecting) socket.once("connect", () => (isConnected = true));
    });
    request.once("response", ({ headers }) => {
      hasResponded = true;
      if (!useTls && !(ACCEPTS_TLS_HEADER in headers)) this.#plaintextPeerSeenMs = this.#options.clock.monotonicMs();
    });
    request.once("error", ({ code }: NodeJS.ErrnoException) => {
      if (!isConnected) this.#schemes.onUnreachable(address);
      // A timeout means that the peer is slow, not that the scheme is wrong.
      else if (!hasResponded && code !== TIMEOUT_CODE)
        attempt.canSwitchScheme = this.#schemes.onProtocolFailure(address, useTls);
    });
    return attempt;
  }

  #setDialTimeout(request: ClientRequest, connectEvent: "connect" | "secureConnect"): void {
    const { clock, dialTimeoutMs } = this.#options;
    request.once("socket", (socket) => {
      if (!socket.connecting) return;
      const timer = clock.after(dialTimeoutMs, () => {
        request.destroy(timeoutError(`no connection within ${String(dialTimeoutMs)} ms`));
      });
      socket.once(connectEvent, () => {
        timer.cancel();
        socket.setNoDelay(true);
        socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
      });
      socket.once("close", () => {
        timer.cancel();
      });
    });
  }

  #sendAndAwaitResponse(
    request: ClientRequest,
    { body, timeoutMs }: PeerCall,
    remainingMs: number,
  ): Promise<PeerResponse> {
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(Math.max(remainingMs, 1), () => {
        request.destroy(timeoutError(`no response within ${String(timeoutMs)} ms`));
      });
      request.on("close", () => {
        timer.cancel();
      });
      awaitResponse(request).then(resolve, reject);
      request.end(body);
    });
  }
}

/** The outcome of a request's connection. */
interface Attempt {
  /** Whether the peer did not understand the request, and may accept the other scheme (TLS or plaintext). */
  readonly canSwitchScheme: boolean;
}

interface StartedRequest {
  readonly request: ClientRequest;
  readonly attempt: Attempt;
}

/** The status with which a member rejects a request that is meant for another member or cluster. */
const WRONG_RECIPIENT_STATUS = 412;

/** Calls `listener` if nothing accepts the request's connection, or if another server does. */
function onWrongAddress(request: ClientRequest, listener: () => void): void {
  request.once("socket", (socket) => {
    if (!socket.connecting) return;
    socket.once("close", listener).once("connect", () => socket.off("close", listener));
  });
  // A rejected certificate has no error code. Other failed handshakes are normal while the peers change their TLS mode.
  request.once("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === undefined) listener();
  });
  request.once("response", ({ statusCode }) => {
    if (statusCode === WRONG_RECIPIENT_STATUS) listener();
  });
}

/** The system's error code for a connection timeout. */
const TIMEOUT_CODE = "ETIMEDOUT";

function timeoutError(message: string): Error {
  return Object.assign(new Error(message), { code: TIMEOUT_CODE });
}

function isReset(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ECONNRESET";
}

/** Waits for the whole response to a request. Rejects if there is none, or if it is truncated or too large. */
export function awaitResponse(request: ClientRequest): Promise<PeerResponse> {
  return new Promise((resolve, reject) => {
    let hasResponse = false;
    request.on("response", (response) => {
      hasResponse = true;
      readResponse(response).then(resolve, reject);
    });
    request.on("error", reject);
    request.on("close", () => {
      if (!hasResponse) reject(new Error("the peer closed the connection without a response"));
    });
  });
}

/** Reads the status, the headers and the body of a response. */
export async function readResponse(response: IncomingMessage): Promise<PeerResponse> {
  const body = await readMessage(response, MAX_RESPONSE_BYTES);
  if (body) return { status: response.statusCode ?? 0, headers: response.headers, body };
  response.destroy();
  throw new Error(`the response exceeds ${String(MAX_RESPONSE_BYTES)} bytes`);
}

interface Agents {
  readonly http: HttpAgent;
  readonly https: HttpsAgent;
}

/**
 * Creates the HTTP and HTTPS agents. TLS sessions are not resumed, so that each connection presents the certificate
 * that is currently on disk.
 */
function createAgents(options: HttpAgentOptions, tls: PeerTls | undefined): Agents {
  const https = new HttpsAgent({ ...options, maxCachedSessions: 0 });
  if (tls)
    https.createConnection = (connection) => tls({ ...connection, ALPNProtocols: ["http/1.1"] } as ConnectionOptions);
  return { http: new HttpAgent(options), https };
}

interface Target {
  readonly isTls: boolean;
  readonly options: { readonly host: string; readonly port: string } | { readonly socketPath: string };
}

function parseTarget(url: string): Target {
  const [, isSecure, socketPath] = /^unix(s?):\/\/(.+)$/.exec(url) ?? [];
  if (socketPath !== undefined) return { isTls: isSecure === "s", options: { socketPath } };
  const { protocol, hostname, port } = new URL(url);
  const isTls = protocol === "https:";
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  return { isTls, options: { host, port: port === "" ? (isTls ? "443" : "80") : port } };
}
