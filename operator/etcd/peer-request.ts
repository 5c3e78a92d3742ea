import { Agent, request as requestHttp, type ClientRequest } from "node:http";
import { Agent as HttpsAgent, request as requestHttps, type RequestOptions } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import type { ClientTls } from "../../server/client/client-tls.ts";

/** An identity has a few hundred bytes; more than this is none. Whoever answers at that address is not trusted to end. */
const ANSWER_BYTES_MAX = 64 * 1024;
/** Connections to one pod at a time: an identity, its release, and a permit. */
const SOCKETS_MAX = 4;

/** What to ask of a pod's peer port. */
export interface PeerQuestion {
  /** JSON to be posted; without it, it is a GET. */
  readonly body?: string;
  readonly timeoutMs: number;
  /** What to show, and whom to trust, where the URL has https. */
  readonly tls?: ClientTls | undefined;
}

/** What came back, whatever the status. */
export interface PeerAnswer {
  readonly status: number;
  readonly text: string;
}

/** Asks a pod's peer port; throws an Error in words if no answer comes. */
export type PeerRequest = (url: string, question: PeerQuestion) => Promise<PeerAnswer>;

/**
 * Members close a connection that is idle for a few seconds, and each is asked a few times a minute: nothing is kept.
 * `fetch` would make a pool for each of them every time, which costs more than the question.
 */
const connections = { keepAlive: false, maxSockets: SOCKETS_MAX };
const agent = new Agent(connections);
const securedAgent = new HttpsAgent({ ...connections, maxCachedSessions: 0 });

/** The same, with a certificate for ports that want one. */
export function askingWith(ask: PeerRequest, tls: PeerQuestion["tls"]): PeerRequest {
  return tls ? (url, question) => ask(url, { ...question, tls }) : ask;
}

/** The real one. No redirect is followed. */
export const peerRequest: PeerRequest = (url, { body, timeoutMs, tls }) => {
  return new Promise((resolve, reject) => {
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const method = body === undefined ? "GET" : "POST";
    const asked = begin(url, { method, headers }, tls);
    asked.once("response", (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (piece: string) => {
        text += piece;
        if (text.length > ANSWER_BYTES_MAX) asked.destroy(new Error("the response is too large"));
      });
      response.once("end", () => resolve({ status: response.statusCode ?? 0, text }));
      response.once("error", reject);
    });
    const timer = setTimeout(() => asked.destroy(tooLate(timeoutMs)), timeoutMs);
    asked.once("error", reject);
    asked.once("close", () => clearTimeout(timer));
    asked.end(body);
  });
};

function begin(url: string, options: RequestOptions, tls: PeerQuestion["tls"]): ClientRequest {
  if (!url.startsWith("https:")) return requestHttp(url, { ...options, agent });
  const { serverName } = tls ?? {};
  const identity = {
    ...(tls && { secureContext: contextOf(tls) }),
    ...(serverName !== undefined && { servername: serverName }),
  };
  return requestHttps(url, { ...options, ...identity, agent: securedAgent });
}

/** Certificates are read once, however often a member is asked. */
const contexts = new WeakMap<ClientTls, SecureContext>();

function contextOf(tls: ClientTls): SecureContext {
  const known = contexts.get(tls);
  if (known) return known;
  const [ca, cert, key] = [tls.ca, tls.cert, tls.key].map((pem) => pem && Buffer.from(pem));
  const context = createSecureContext({ ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) });
  contexts.set(tls, context);
  return context;
}

function tooLate(timeoutMs: number): Error {
  return Object.assign(new Error(`no response within ${String(timeoutMs)} ms`), { code: "ETIMEDOUT" });
}
