import { Agent as HttpAgent, request as requestHttp } from "node:http";
import type { AgentOptions as HttpAgentOptions, ClientRequest, IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import type { IncomingHttpHeaders } from "node:http";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { Clock } from "../ports/clock.ts";
import { PeerCallError } from "../ports/peer-call-error.ts";
import { DialSchemes, type PeerSecurity } from "./dial-schemes.ts";

/** etcd closes a connection that was idle for 5 s; ours are given up before, so that no request meets a closing one. */
const IDLE_CONNECTION_MS = 4000;
/** Idle connections kept for one peer URL. */
const MAX_IDLE_CONNECTIONS = 32;
/** How often the system asks a silent connection for a sign of life; some ten without an answer end it. */
const TCP_KEEPALIVE_MS = 5000;
/** The longest answer to a call; /members is the largest. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;

/** Opens a connection to a peer that is secured; a peer that is not who it should be is never sent anything. */
export type PeerTls = (options: ConnectionOptions) => TLSSocket;

export interface PeerClientOptions {
  readonly tls?: PeerTls | undefined;
  /** Default: as their URLs say. */
  readonly security?: PeerSecurity | undefined;
  /** The address to call from; undefined: the system chooses. */
  readonly localAddress?: string | undefined;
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
  /** It does no harm if it arrives twice, so it may be tried again: a connection can break after the peer has taken it. */
  readonly isIdempotent?: boolean;
}

export interface PeerResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** HTTP requests to peers, over connections that are kept or over ones of their own. */
export class PeerClient {
  readonly #options: PeerClientOptions;
  readonly #pooledAgents: Agents;
  readonly #dedicatedAgents: Agents;
  readonly #schemes: DialSchemes;

  constructor(options: PeerClientOptions) {
    this.#options = options;
    this.#schemes = new DialSchemes(options.security ?? "by-url-scheme");
    const poolOptions = { keepAlive: true, timeout: IDLE_CONNECTION_MS, maxFreeSockets: MAX_IDLE_CONNECTIONS };
    this.#pooledAgents = agents(poolOptions, options.tls);
    this.#dedicatedAgents = agents({ keepAlive: false }, options.tls);
  }

  /** A request over a connection of its own, for what goes on long; the caller ends it. */
  open(request: PeerRequest): ClientRequest {
    return this.#start(request, this.#dedicatedAgents).request;
  }

  /** A whole request and its whole answer, over a kept connection. Rejects with a PeerCallError. */
  async call(call: PeerCall): Promise<PeerResponse> {
    const deadlineMs = this.#options.clock.monotonicMs() + call.timeoutMs;
    // Without a length Node sends the body of a GET as if it were the next request.
    const length = call.body === undefined ? {} : { "Content-Length": String(Buffer.byteLength(call.body)) };
    let hasSwitchedScheme = false;
    for (;;) {
      const { request, attempt } = this.#start(
        { ...call, headers: { ...call.headers, ...length } },
        this.#pooledAgents,
      );
      try {
        return await this.#complete(request, call, deadlineMs - this.#options.clock.monotonicMs());
      } catch (error) {
        // The peer closed the kept connection just when we used it again.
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

  /** Cuts every connection. */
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
    const { localAddress } = this.#options;
    const options = { ...target.options, method, path, headers, ...(localAddress !== undefined && { localAddress }) };
    const request = useTls ? requestHttps({ ...options, agent: https }) : requestHttp({ ...options, agent: http });
    this.#setDialTimeout(request, useTls ? "secureConnect" : "connect");
    return { request, attempt: this.#trackScheme(request, address, useTls) };
  }

  /**
   * Learns from a connection that fails how the peer wants to be called. Where both ways are possible a certificate that either side
   * refuses is no reason to stay apart.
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
    request.once("response", () => (hasResponded = true));
    request.once("error", ({ code }: NodeJS.ErrnoException) => {
      if (!isConnected) this.#schemes.onUnreachable(address);
      // Who is slow has understood.
      else if (!hasResponded && code !== TIMEOUT_CODE)
        attempt.canSwitchScheme = this.#schemes.onProtocolFailure(address, useTls);
    });
    return attempt;
  }

  #setDialTimeout(request: ClientRequest, connected: "connect" | "secureConnect"): void {
    const { clock, dialTimeoutMs } = this.#options;
    request.once("socket", (socket) => {
      if (!socket.connecting) return;
      const timer = clock.after(dialTimeoutMs, () => {
        request.destroy(timeoutError(`no connection within ${String(dialTimeoutMs)} ms`));
      });
      socket.once(connected, () => {
        timer.cancel();
        socket.setNoDelay(true);
        socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
      });
      socket.once("close", () => {
        timer.cancel();
      });
    });
  }

  #complete(request: ClientRequest, { body, timeoutMs }: PeerCall, remainingMs: number): Promise<PeerResponse> {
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

/** What became of a request's connection. */
interface Attempt {
  /** The peer did not understand it, and may the other way, with TLS or without. */
  readonly canSwitchScheme: boolean;
}

interface StartedRequest {
  readonly request: ClientRequest;
  readonly attempt: Attempt;
}

/** As the system has it for connections. */
const TIMEOUT_CODE = "ETIMEDOUT";

function timeoutError(message: string): Error {
  return Object.assign(new Error(message), { code: TIMEOUT_CODE });
}

function isReset(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ECONNRESET";
}

/** The whole answer to a request; rejects if there is none, or if it is cut short or too long. */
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

/** The body of an answer and what goes with it. */
export async function readResponse(response: IncomingMessage): Promise<PeerResponse> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_RESPONSE_BYTES) throw new Error(`the response exceeds ${String(MAX_RESPONSE_BYTES)} bytes`);
    chunks.push(chunk);
  }
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) };
}

interface Agents {
  readonly http: HttpAgent;
  readonly https: HttpsAgent;
}

/** TLS sessions are not resumed: a connection shall show the certificate that is in the file now. */
function agents(options: HttpAgentOptions, tls: PeerTls | undefined): Agents {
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
