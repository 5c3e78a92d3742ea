import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { KubeError } from "#/operator/kube/kube-error.ts";
import type { JsonObject } from "./json-object.ts";
import { executeRequest, isSelected, type FakeRequest, type FakeResponse, type FakeVerb } from "./execute-request.ts";
import type { KubeWrite } from "./memory-client.ts";
import { ObjectStore, StatusError, type Change, type Target } from "./object-store.ts";
import { requestTarget } from "./request-target.ts";

/** A request that the server received over HTTP. */
export interface FakeCall extends FakeRequest {
  readonly headers: IncomingMessage["headers"];
}

/** An event of a watch, as the API server sends it. */
export interface WatchEvent {
  readonly type: Change["type"] | "BOOKMARK";
  readonly object: JsonObject;
}

/**
 * A fault to inject into a request.
 *
 * - `status`: the server responds with the given status, without executing the request.
 * - `reset`: the server closes the connection without executing the request.
 * - `lost-answer`: the server executes the request, and then closes the connection without responding.
 * - `hang`: the server neither executes the request nor responds.
 * - `late`: the server waits for the promise, and then executes the request and responds.
 */
export type Fault =
  | {
      readonly kind: "status";
      readonly code: number;
      readonly reason?: string;
      readonly retryAfterSeconds?: number;
      readonly body?: string;
    }
  | { readonly kind: "reset" | "lost-answer" | "hang" }
  | { readonly kind: "late"; readonly until: Promise<void> };

/** Returns the fault to inject into a request, or undefined for none. */
export type FaultRule = (call: FakeCall) => Fault | undefined;

interface Watcher {
  readonly request: FakeRequest;
  readonly from: number;
  readonly send: (event: WatchEvent) => void;
  readonly end: (() => void) | undefined;
}

const WRITES: ReadonlySet<FakeVerb> = new Set(["create", "update", "patch", "apply", "delete"]);

/**
 * A fake Kubernetes API server with the behavior that an operator can observe. It keeps objects of any kind in memory,
 * and checks Kvorum's kinds against their schemas. It has no admission or controllers. It serves HTTP after `start`, and a
 * `MemoryClient` calls it directly.
 */
export class FakeKube {
  readonly store = new ObjectStore();
  /** Every HTTP request, in order. */
  readonly calls: FakeCall[] = [];
  /** The resources whose kinds are not installed. Requests for them fail with 404. */
  readonly missing = new Set<string>();
  /** The permissions that requests have needed, in RBAC terms, such as `patch kvorum.io/etcdclusters/status`. */
  readonly requestedPermissions = new Set<string>();
  /** The permissions that clients lack, in the same terms. */
  readonly deniedPermissions = new Set<string>();
  /** Runs before each write of a `MemoryClient`. If it returns an error, the write fails with that error. */
  refuse: (write: KubeWrite) => KubeError | undefined = () => undefined;
  /** The interval at which each watch gets a bookmark. With 0, only a call of `bookmark` sends one. */
  bookmarkMs = 0;
  readonly #rules: { readonly rule: FaultRule; times: number }[] = [];
  readonly #watchers = new Set<Watcher>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #port = 0;
  #hanging = 0;

  constructor() {
    this.store.onChange((change) => {
      for (const watcher of this.#watchers) notifyWatcher(watcher, change);
    });
  }

  /** Starts listening and returns the server's URL. */
  async start(): Promise<string> {
    await this.up();
    return this.url;
  }

  get url(): string {
    return `http://127.0.0.1:${String(this.#port)}`;
  }

  /** How many watches are open. */
  get watches(): number {
    return this.#watchers.size;
  }

  /** The number of open requests that a `hang` fault has left without a response. */
  get hanging(): number {
    return this.#hanging;
  }

  /** Starts listening again, on the same port. */
  async up(): Promise<void> {
    // A call that crossed the close of an idle connection would wait for its retry on a test's frozen clock.
    const server = createServer({ keepAliveTimeout: 0 }, (request, response) => void this.#serve(request, response));
    server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
    await new Promise<void>((resolve) => server.listen(this.#port, "127.0.0.1", resolve));
    this.#port = (server.address() as AddressInfo).port;
    this.#server = server;
  }

  /** Stops listening and closes every connection. */
  async down(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    for (const socket of this.#sockets) socket.destroy();
    await new Promise<void>((resolve) => (server ? server.close(() => resolve()) : resolve()));
  }

  /** Closes the connections that carry no request. */
  closeIdleConnections(): void {
    this.#server?.closeIdleConnections();
  }

  /** Applies a fault rule to future HTTP requests, until it has injected a fault `times` times. */
  fail(rule: FaultRule, times = Infinity): void {
    this.#rules.push({ rule, times });
  }

  /** Removes all fault rules. */
  heal(): void {
    this.#rules.length = 0;
  }

  /** Stops sending events to the existing watches, which stay open. New watches work normally. */
  mute(): void {
    this.#watchers.clear();
  }

  /** Closes every watch, as a restarting server does. */
  endWatches(): void {
    for (const { end } of this.#watchers) end?.();
    this.#watchers.clear();
  }

  /** Sends every watch a bookmark with the current resource version. */
  bookmark(): void {
    for (const watcher of this.#watchers) this.#bookmark(watcher);
  }

  /** Returns the requests with the given verbs, or all requests if no verb is given. */
  callsOf(...verbs: readonly FakeVerb[]): readonly FakeCall[] {
    return this.calls.filter(({ verb }) => verbs.length === 0 || verbs.includes(verb));
  }

  /** The write requests, whether or not they succeeded. */
  get writes(): readonly FakeCall[] {
    return this.calls.filter(({ verb }) => WRITES.has(verb));
  }

  /** Records the permissions that a request needs, and throws if one of them is denied. */
  authorize(request: FakeRequest): void {
    const { verb, resource, subresource } = request;
    const parts = resource.split("/");
    const path = [parts.length > 2 ? parts[0] : "core", parts.at(-1), subresource].filter((part) => part !== undefined);
    // Applying an object that does not exist needs both the patch and the create permission.
    const verbs = verb === "apply" ? ["patch"] : [verb];
    if (verb === "apply" && !this.store.find(request)) verbs.push("create");
    for (const needed of verbs) {
      const permission = `${needed} ${path.join("/")}`;
      this.requestedPermissions.add(permission);
      if (this.deniedPermissions.has(permission)) throw new StatusError(403, "Forbidden", `cannot ${permission}`);
    }
  }

  /** Executes any request but a watch. */
  execute(request: FakeRequest): FakeResponse {
    this.#requireInstalled(request);
    return executeRequest(this.store, request);
  }

  /** Sends the changes after the request's version, and then each new one. Returns a function that stops the watch. */
  watch(request: FakeRequest, send: Watcher["send"], end?: () => void): () => void {
    this.#requireInstalled(request);
    const from = Number(request.query.get("resourceVersion"));
    if (from < this.store.compacted) throw new StatusError(410, "Expired", `too old resource version: ${String(from)}`);
    // A watch from a future version gets no events until the store reaches that version.
    const watcher: Watcher = { request, from, send, end };
    for (const change of this.store.since(from)) notifyWatcher(watcher, change);
    this.#watchers.add(watcher);
    const bookmarks = this.bookmarkMs > 0 ? setInterval(() => this.#bookmark(watcher), this.bookmarkMs) : undefined;
    return () => {
      clearInterval(bookmarks);
      this.#watchers.delete(watcher);
    };
  }

  #requireInstalled({ resource }: Target): void {
    if (this.missing.has(resource))
      throw new StatusError(404, "NotFound", "the server could not find the requested resource");
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? "/", this.url);
    const target = requestTarget(url.pathname);
    const body = await readJson(request);
    if (!target) return sendJson(response, 404, statusBody(new StatusError(404, "NotFound", "there is nothing here")));
    const call: FakeCall = {
      ...target,
      verb: verbOf(request, url, target),
      query: url.searchParams,
      headers: request.headers,
      body,
      manager: url.searchParams.get("fieldManager") ?? request.headers["user-agent"]?.split("/")[0] ?? "unknown",
    };
    this.calls.push(call);
    try {
      this.authorize(call);
      await this.#respond(call, request, response);
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      // An expired version is an event of the watch, and not the status of its response.
      const isEvent = call.verb === "watch" && error.code === 410;
      if (isEvent) response.end(`${JSON.stringify({ type: "ERROR", object: statusBody(error) })}\n`);
      else sendJson(response, error.code, statusBody(error));
    }
  }

  async #respond(call: FakeCall, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const fault = this.#nextFault(call);
    switch (fault?.kind) {
      case "status":
        return sendFault(response, fault);
      case "reset":
        request.socket.destroy();
        return;
      case "hang":
        this.#hanging++;
        response.once("close", () => this.#hanging--);
        return;
      case "late":
        await fault.until;
        break;
      case "lost-answer":
      case undefined:
    }
    if (call.verb === "watch") return this.#streamWatch(call, response);
    const { code, body } = this.execute(call);
    if (fault?.kind === "lost-answer") request.socket.destroy();
    else sendJson(response, code, body);
  }

  #nextFault(call: FakeCall): Fault | undefined {
    for (const entry of this.#rules) {
      const fault = entry.times > 0 ? entry.rule(call) : undefined;
      if (!fault) continue;
      entry.times--;
      return fault;
    }
    return undefined;
  }

  #streamWatch(call: FakeCall, response: ServerResponse): void {
    const send = (event: WatchEvent): void => {
      if (!response.writableEnded) response.write(`${JSON.stringify(event)}\n`);
    };
    response.setHeader("Content-Type", "application/json");
    const stop = this.watch(call, send, () => response.end());
    response.flushHeaders();
    const timer = setTimeout(() => response.end(), Number(call.query.get("timeoutSeconds") ?? "1800") * 1000);
    response.once("close", () => {
      clearTimeout(timer);
      stop();
    });
  }

  #bookmark(watcher: Watcher): void {
    const { request, from, send } = watcher;
    // A muted watch gets no bookmarks.
    if (this.store.version < from || !this.#watchers.has(watcher)) return;
    const metadata = { resourceVersion: String(this.store.version) };
    send({ type: "BOOKMARK", object: { apiVersion: request.apiVersion, kind: "Bookmark", metadata } });
  }
}

/**
 * Sends a change to a watch if the change matches the watch's resource and namespace. A modified object that does not
 * match the watch's selector is reported as deleted.
 */
function notifyWatcher({ request, from, send }: Watcher, { resource, type, version, object }: Change): void {
  const isInNamespace = request.namespace === undefined || request.namespace === object.metadata.namespace;
  if (version <= from || resource !== request.resource || !isInNamespace) return;
  if (isSelected(object, request)) send({ type, object });
  else if (type === "MODIFIED") send({ type: "DELETED", object });
}

function verbOf({ method, headers }: IncomingMessage, url: URL, { name }: Target): FakeVerb {
  switch (method ?? "GET") {
    case "POST":
      return "create";
    case "PUT":
      return "update";
    case "PATCH":
      return headers["content-type"] === "application/apply-patch+yaml" ? "apply" : "patch";
    case "DELETE":
      return "delete";
    default:
      if (url.searchParams.get("watch") === "true") return "watch";
      return name === undefined ? "list" : "get";
  }
}

async function readJson(request: IncomingMessage): Promise<JsonObject> {
  const chunks: Buffer[] = [];
  for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
  const text = Buffer.concat(chunks).toString("utf8");
  return text === "" ? {} : (JSON.parse(text) as JsonObject);
}

function sendJson(response: ServerResponse, code: number, body: JsonObject): void {
  response.writeHead(code, { "Content-Type": "application/json" }).end(JSON.stringify(body));
}

function sendFault(response: ServerResponse, fault: Extract<Fault, { kind: "status" }>): void {
  const { code, reason = "", retryAfterSeconds, body } = fault;
  const headers = retryAfterSeconds === undefined ? {} : { "Retry-After": String(retryAfterSeconds) };
  const text = body ?? JSON.stringify(statusBody(new StatusError(code, reason, "as the test wants it")));
  response.writeHead(code, headers).end(text);
}

function statusBody({ code, reason, message, details }: StatusError): JsonObject {
  return { apiVersion: "v1", kind: "Status", status: "Failure", code, reason, message, details };
}
