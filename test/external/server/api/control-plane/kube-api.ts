import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";

const MAX_SOCKETS = 128;
const CALL_TIMEOUT_MS = 20_000;

/** The fields of a Kubernetes object that the run reads. */
export interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly spec?: { readonly nodeName?: string; readonly replicas?: number };
  readonly status?: {
    readonly phase?: string;
    readonly readyReplicas?: number;
    readonly observedGeneration?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
  readonly data?: Readonly<Record<string, string>>;
}

/** The objects of one resource at one version. */
export interface KubeList {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly KubeObject[];
}

/** One line of a watch. An ERROR holds a Status instead of an object. */
export interface KubeEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: KubeObject & { readonly code?: number; readonly message?: string };
}

/** A response with a status other than 2xx. The status is 0 if no response arrived. */
export class KubeFailure extends Error {
  readonly status: number;

  constructor(status: number, message: string, options?: ErrorOptions) {
    super(`${status === 0 ? "no response" : String(status)}: ${message}`, options);
    this.status = status;
  }

  /** Whether the call may have taken effect despite the failure. */
  get isUncertain(): boolean {
    return this.status === 0 || this.status >= 500;
  }
}

/** Options for one call. The body is sent as JSON. */
export interface CallOptions {
  readonly body?: unknown;
  readonly contentType?: string;
  readonly timeoutMs?: number;
}

/** A minimal API server client. It has no cache and no retries, so the caller handles every failure. */
export class KubeApi {
  readonly #url: string;
  readonly #token: string;
  readonly #agent: Agent;

  constructor(options: { readonly url: string; readonly caFile: string; readonly token: string }) {
    this.#url = options.url;
    this.#token = options.token;
    this.#agent = new Agent({ keepAlive: true, maxSockets: MAX_SOCKETS, ca: readFileSync(options.caFile) });
  }

  async call<T = KubeObject>(method: string, path: string, options: CallOptions = {}): Promise<T> {
    return JSON.parse(await this.text(method, path, options)) as T;
  }

  /** Sends a request and returns the unparsed response body. */
  async text(method: string, path: string, options: CallOptions = {}): Promise<string> {
    const signal = AbortSignal.timeout(options.timeoutMs ?? CALL_TIMEOUT_MS);
    try {
      const response = await this.#send(method, path, options, signal);
      const text = await readBody(response);
      const status = response.statusCode ?? 0;
      if (status < 200 || status > 299) throw new KubeFailure(status, parseErrorMessage(text));
      return text;
    } catch (error) {
      throw error instanceof KubeFailure ? error : new KubeFailure(0, (error as Error).message, { cause: error });
    }
  }

  list(path: string, query = ""): Promise<KubeList> {
    return this.call<KubeList>("GET", `${path}${query}`);
  }

  mergePatch(path: string, body: unknown): Promise<KubeObject> {
    return this.call("PATCH", path, { body, contentType: "application/merge-patch+json" });
  }

  /** Yields the events of one watch until the server closes it. */
  async *watch(path: string, signal: AbortSignal): AsyncGenerator<KubeEvent> {
    const response = await this.#send("GET", path, {}, signal);
    const status = response.statusCode ?? 0;
    if (status !== 200) throw new KubeFailure(status, parseErrorMessage(await readBody(response)));
    for await (const line of createInterface({ input: response })) yield JSON.parse(line) as KubeEvent;
  }

  close(): void {
    this.#agent.destroy();
  }

  #send(method: string, path: string, options: CallOptions, signal: AbortSignal): Promise<IncomingMessage> {
    const headers: Record<string, string> = { authorization: `Bearer ${this.#token}`, accept: "application/json" };
    const body = options.body === undefined ? undefined : JSON.stringify(options.body);
    if (body !== undefined) {
      headers["content-type"] = options.contentType ?? "application/json";
      // Node omits this header from a DELETE, and the server would then treat the body as empty.
      headers["content-length"] = String(Buffer.byteLength(body));
    }
    return new Promise((resolve, reject) => {
      const call = request(`${this.#url}${path}`, { method, headers, agent: this.#agent, signal }, resolve);
      call.once("error", reject);
      call.end(body);
    });
  }
}

async function readBody(response: IncomingMessage): Promise<string> {
  response.setEncoding("utf8");
  let text = "";
  for await (const chunk of response) text += chunk as string;
  return text;
}

function parseErrorMessage(text: string): string {
  try {
    return (JSON.parse(text) as { readonly message?: string }).message ?? text;
  } catch {
    return text.trim();
  }
}
