import { request as httpRequest, Agent as HttpAgent } from "node:http";
import type { AgentOptions, ClientRequest, IncomingMessage, RequestOptions } from "node:http";
import { request as httpsRequest, Agent as HttpsAgent } from "node:https";
import { withoutCredentials } from "../../lib/base/without-credentials.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { trustSystemCAs } from "../../security/x509/system-cas.ts";
import { discoveryFailure } from "./discovery-failure.ts";
import {
  NoV2KeysError,
  parseV2Response,
  parseV2Error,
  UnavailableError,
  type V2Response,
  type V2Keys,
} from "./v2-keys.ts";

/** The timeout for all requests except watches (etcd's DefaultRequestTimeout). */
const REQUEST_TIMEOUT_MS = 5000;
/** The TCP keepalive delay, which detects a dead connection during a watch. */
const KEEPALIVE_MS = 30_000;
const MAX_REDIRECTS = 10;
/** The maximum size of a response. It is enough for a thousand members. */
const MAX_RESPONSE_BYTES = 1 << 20;

/**
 * An HTTP client for etcd's v2 keys API. The discovery URL names the server and the folder in which members register.
 */
export class V2KeysClient implements V2Keys {
  /** The path of the folder. */
  readonly folder: string;
  /** The proxy's URL, with its password redacted. */
  readonly proxy: string | undefined;
  readonly #url: URL;
  readonly #agents: Agents;

  /** Throws a discovery failure if the folder's URL or the proxy's URL is invalid. */
  constructor(url: string, proxy: string | undefined) {
    this.#url = folderUrl(url);
    this.folder = this.#url.pathname;
    const proxyUrl = proxy === undefined ? undefined : parseProxy(proxy);
    this.proxy = proxyUrl && withoutPassword(proxyUrl);
    this.#agents = new Agents(proxyUrl);
  }

  async get(path: string): Promise<V2Response> {
    const query = { recursive: "false", sorted: "false", quorum: "false" };
    const reply = await this.#request(path, query, { timeoutMs: REQUEST_TIMEOUT_MS });
    return parseReply(reply) ?? throwEmptyResponse();
  }

  async create(path: string, value: string): Promise<V2Response> {
    const body = new URLSearchParams({ value }).toString();
    const reply = await this.#request(path, { prevExist: "false" }, { body, timeoutMs: REQUEST_TIMEOUT_MS });
    return parseReply(reply) ?? throwEmptyResponse();
  }

  async waitForChange(index: number, path: string, scope: "key" | "folder"): Promise<V2Response> {
    const waitIndex = String(index > 0 ? index + 1 : 0);
    const query = { wait: "true", waitIndex, recursive: String(scope === "folder") };
    for (;;) {
      // The service ends a watch with an empty response if nothing has changed for a long time.
      const response = parseReply(await this.#request(path, query, {}));
      if (response !== undefined) return response;
    }
  }

  close(): void {
    this.#agents.destroy();
  }

  async #request(path: string, query: Readonly<Record<string, string>>, call: Call): Promise<Reply> {
    let url = new URL(this.#url);
    url.pathname = path;
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const reply = await sendRequest(url, this.#agents, call);
      const isRedirect = Math.floor(reply.status / 100) === 3;
      if (!isRedirect) return throwOnServerError(this.#url, reply);
      if (reply.location === undefined) throw new UnavailableError("location header not set");
      url = new URL(reply.location, url);
    }
    throw new UnavailableError("client: too many redirects");
  }
}

interface Call {
  readonly timeoutMs?: number;
  /** The body of a PUT request. Without it, the request is a GET. */
  readonly body?: string;
}

interface Reply {
  readonly status: number;
  readonly body: string;
  readonly index: string | undefined;
  readonly location: string | undefined;
}

async function sendRequest(url: URL, agents: Agents, { timeoutMs, body }: Call): Promise<Reply> {
  const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
  try {
    return await new Promise((resolve, reject) => {
      const headers = body === undefined ? {} : { "content-type": "application/x-www-form-urlencoded" };
      const options = { ...(signal && { signal }), method: body === undefined ? "GET" : "PUT", headers };
      const request = agents.request(url, options, (response) => {
        readReply(response).then(resolve, reject);
      });
      request.once("socket", (socket) => socket.setKeepAlive(true, KEEPALIVE_MS));
      request.once("error", reject);
      request.end(body);
    });
  } catch (error) {
    if (error instanceof NoV2KeysError) throw error;
    if (signal?.aborted) throw new Error("context deadline exceeded", { cause: error });
    throw new UnavailableError(`client: etcd cluster is unavailable or misconfigured: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

async function readReply(response: IncomingMessage): Promise<Reply> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_RESPONSE_BYTES) {
      throw new NoV2KeysError(`the response is larger than ${String(MAX_RESPONSE_BYTES)} bytes`);
    }
    chunks.push(chunk);
  }
  const index = response.headers["x-etcd-index"];
  return {
    status: response.statusCode ?? 0,
    body: Buffer.concat(chunks).toString(),
    index: Array.isArray(index) ? index[0] : index,
    location: response.headers.location,
  };
}

function throwOnServerError(service: URL, reply: Reply): Reply {
  const { status } = reply;
  if (status === 500 || status === 503) {
    throw new UnavailableError(`client: etcd member ${service.origin} has no leader`);
  }
  if (status > 500) {
    throw new UnavailableError(`client: etcd member ${service.origin} returns server error [${String(status)}]`);
  }
  return reply;
}

/** Parses a reply, and throws if it is an error. Returns undefined for a successful reply with an empty body. */
function parseReply({ status, body, index }: Reply): V2Response | undefined {
  if (status !== 200 && status !== 201) throw parseV2Error(body) ?? invalidResponseError();
  if (body === "") return undefined;
  const response = parseV2Response(body, index);
  if (response === undefined) throw invalidResponseError();
  return response;
}

function invalidResponseError(): NoV2KeysError {
  return new NoV2KeysError(
    "client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint",
  );
}

function throwEmptyResponse(): never {
  throw new Error("client: response body is empty");
}

function folderUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === "http:" || url?.protocol === "https:") return url;
  throw discoveryFailure(
    `invalid URL ${JSON.stringify(withoutCredentials(text))}`,
    "--discovery must begin with http:// or https://",
  );
}

/** Parses a proxy address. As in etcd, the scheme defaults to http. */
function parseProxy(text: string): URL {
  for (const candidate of [text, `http://${text}`]) {
    if (/^https?:/.test(candidate) && URL.canParse(candidate)) return new URL(candidate);
  }
  throw discoveryFailure(
    `invalid proxy address ${JSON.stringify(withoutCredentials(text))}`,
    "write --discovery-proxy as http://host:port",
  );
}

function withoutPassword(proxy: URL): string {
  const redacted = new URL(proxy);
  if (redacted.password !== "") redacted.password = "xxxxx";
  return redacted.href;
}

/** HTTP and HTTPS agents that use only the given proxy, if any, and trust the system's CAs. */
class Agents {
  readonly #http: HttpAgent;
  readonly #options: AgentOptions;
  #https: HttpsAgent | undefined;

  constructor(proxy: URL | undefined) {
    this.#options = proxy === undefined ? {} : { proxyEnv: { HTTP_PROXY: proxy.href, HTTPS_PROXY: proxy.href } };
    this.#http = new HttpAgent(this.#options);
  }

  request(url: URL, options: RequestOptions, onResponse: (response: IncomingMessage) => void): ClientRequest {
    if (url.protocol !== "https:") return httpRequest(url, { ...options, agent: this.#http }, onResponse);
    trustSystemCAs();
    this.#https ??= new HttpsAgent(this.#options);
    return httpsRequest(url, { ...options, agent: this.#https }, onResponse);
  }

  destroy(): void {
    this.#http.destroy();
    this.#https?.destroy();
  }
}
