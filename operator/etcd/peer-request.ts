import { Agent, request as requestHttp, type ClientRequest } from "node:http";
import { Agent as HttpsAgent, request as requestHttps, type RequestOptions } from "node:https";
import { createSecureContext, type DetailedPeerCertificate, type SecureContext, type TLSSocket } from "node:tls";
import type { ClientTls } from "../../server/client/client-tls.ts";

/**
 * The maximum size of a response. The largest valid one is an identity with 16 damaged files, each with an escaped key
 * of 5 KiB. The server at a pod's address is untrusted, and could send data forever.
 */
const MAX_RESPONSE_BYTES = 128 * 1024;
/**
 * The maximum number of concurrent connections to one pod. It allows one for each kind of request: the pod's identity,
 * its version, and the permit that lets it start a member.
 */
const MAX_SOCKETS = 4;

/** The options of a request to a pod's peer port. */
export interface PeerRequestOptions {
  /** The JSON body of a POST. Without a body, the request is a GET. */
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** The client certificate and the trusted CAs for an https URL. */
  readonly tls?: ClientTls | undefined;
  /** Receives the server's certificates in DER, leaf first. With this option, the request does not verify them. */
  readonly inspectServer?: (chain: readonly Uint8Array[]) => void;
}

/** An HTTP response with any status code. */
export interface PeerResponse {
  readonly status: number;
  readonly text: string;
}

/** Sends a request to a pod's peer port. Rejects with a descriptive Error if no response arrives. */
export type PeerRequest = (url: string, options: PeerRequestOptions) => Promise<PeerResponse>;

/**
 * Connections are not reused, because members close them after a few idle seconds and each member gets only a few
 * requests per minute. `fetch` would create a pool for each member every time, which costs more than the request.
 */
const agentOptions = { keepAlive: false, maxSockets: MAX_SOCKETS };
const agent = new Agent(agentOptions);
const httpsAgent = new HttpsAgent({ ...agentOptions, maxCachedSessions: 0 });

/** Wraps a request function so that it presents a client certificate to ports that require one. */
export function withPeerTls(sendRequest: PeerRequest, tls: PeerRequestOptions["tls"]): PeerRequest {
  return tls ? (url, options) => sendRequest(url, { ...options, tls }) : sendRequest;
}

/** The network implementation of `PeerRequest`. It does not follow redirects. */
export const peerRequest: PeerRequest = (url, { body, headers: ownHeaders, timeoutMs, tls, inspectServer }) => {
  return new Promise((resolve, reject) => {
    const headers = { ...ownHeaders, ...(body !== undefined && { "content-type": "application/json" }) };
    const method = body === undefined ? "GET" : "POST";
    const request = createRequest(url, { method, headers, ...(inspectServer && { rejectUnauthorized: false }) }, tls);
    if (inspectServer)
      request.once("socket", (socket) => {
        socket.once("secureConnect", () => inspectServer(presentedChain(socket as TLSSocket)));
      });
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

/**
 * Returns the server's certificate and its issuers. Node adds an issuer from the trusted CAs if the server has omitted
 * it. `getPeerX509Certificate` would not, but it leaks every issuer.
 */
function presentedChain(socket: TLSSocket): readonly Uint8Array[] {
  const chain = new Set<Uint8Array>();
  // Despite the types, a chain ends without an issuer, or with a root that is its own issuer.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  for (; next?.raw && !chain.has(next.raw); next = next.issuerCertificate) chain.add(next.raw);
  return [...chain];
}

function createRequest(url: string, options: RequestOptions, tls: PeerRequestOptions["tls"]): ClientRequest {
  if (!url.startsWith("https:")) return requestHttp(url, { ...options, agent });
  const { serverName } = tls ?? {};
  const tlsOptions = {
    ...(tls && { secureContext: getSecureContext(tls) }),
    ...(serverName !== undefined && { servername: serverName }),
  };
  return requestHttps(url, { ...options, ...tlsOptions, agent: httpsAgent });
}

/** A cache that avoids parsing the certificates for every request. */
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
