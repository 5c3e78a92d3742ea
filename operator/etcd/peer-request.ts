import { Agent, request as requestHttp, type ClientRequest } from "node:http";
import { Agent as HttpsAgent, request as requestHttps, type RequestOptions } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import type { ClientTls } from "../../server/client/client-tls.ts";

/** An identity has a few hundred bytes; more than this is none. Whoever answers at that address is not trusted to end. */
const MAX_RESPONSE_BYTES = 64 * 1024;
/** Connections to one pod at a time: an identity, its release, and a permit. */
const MAX_SOCKETS = 4;

/** What to ask of a pod's peer port. */
export interface PeerRequestOptions {
  /** JSON to be posted; without it, it is a GET. */
  readonly body?: string;
  readonly timeoutMs: number;
  /** What to show, and whom to trust, where the URL has https. */
  readonly tls?: ClientTls | undefined;
}

/** What came back, whatever the status. */
export interface PeerResponse {
  readonly status: number;
  readonly text: string;
}

/** Asks a pod's peer port; throws an Error in words if no answer comes. */
export type PeerRequest = (url: string, options: PeerRequestOptions) => Promise<PeerResponse>;

/**
 * Members close a connection that is idle for a few seconds, and each is asked a few times a minute: nothing is kept.
 * `fetch` would make a pool for each of them every time, which costs more than the question.
 */
const agentOptions = { keepAlive: false, maxSockets: MAX_SOCKETS };
const agent = new Agent(agentOptions);
const httpsAgent = new HttpsAgent({ ...agentOptions, maxCachedSessions: 0 });

/** The same, with a certificate for ports that want one. */
export function withPeerTls(sendRequest: PeerRequest, tls: PeerRequestOptions["tls"]): PeerRequest {
  return tls ? (url, options) => sendRequest(url, { ...options, tls }) : sendRequest;
}

/** The real one. No redirect is followed. */
export const peerRequest: PeerRequest = (url, { body, timeoutMs, tls }) => {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const method = body === undefined ? "GET" : "POST";
    const request = createRequest(url, { method, headers }, tls);
    request.once("response", (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => {
        text += chunk;
        if (text.length > MAX_RESPONSE_BYTES) request.destroy(new Error("the response is too large"));
      });
      response.once("end", () => resolve({ status: response.statusCode ?? 0, text }));
      response.once("error", reject);
    });
    const timer = setTimeout(() => request.destroy(timeoutError(timeoutMs)), timeoutMs);
    request.once("error", reject);
    request.once("close", () => clearTimeout(timer));
    request.end(body);
  });
};

function createRequest(url: string, options: RequestOptions, tls: PeerRequestOptions["tls"]): ClientRequest {
  if (!url.startsWith("https:")) return requestHttp(url, { ...options, agent });
  const { serverName } = tls ?? {};
  const tlsOptions = {
    ...(tls && { secureContext: getSecureContext(tls) }),
    ...(serverName !== undefined && { servername: serverName }),
  };
  return requestHttps(url, { ...options, ...tlsOptions, agent: httpsAgent });
}

/** Certificates are read once, however often a member is asked. */
const secureContexts = new WeakMap<ClientTls, SecureContext>();

function getSecureContext(tls: ClientTls): SecureContext {
  const cached = secureContexts.get(tls);
  if (cached) return cached;
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => pem && Buffer.from(pem));
  const context = createSecureContext({ ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) });
  secureContexts.set(tls, context);
  return context;
}

function timeoutError(timeoutMs: number): Error {
  return Object.assign(new Error(`no response within ${String(timeoutMs)} ms`), { code: "ETIMEDOUT" });
}
