import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { JsonObject, StoredObject } from "./json-object.ts";
import { evict } from "./eviction.ts";
import type { Writer } from "./managed-fields.ts";
import { ObjectStore, StatusError, type Change, type Target } from "./object-store.ts";
import { matchesLabelSelector, requestTarget } from "./request-target.ts";

/** The verb of an API request. */
export type FakeVerb = "get" | "list" | "watch" | "create" | "update" | "patch" | "apply" | "delete";

/** A request that the server received. */
export interface FakeCall {
  readonly verb: FakeVerb;
  /** The group, version and plural, such as `apps/v1/statefulsets`. */
  readonly resource: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage["headers"];
  readonly body: JsonObject;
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
  readonly target: Target;
  readonly from: number;
  readonly selector: string | null;
  readonly response: ServerResponse;
}

const WRITES: ReadonlySet<FakeVerb> = new Set(["create", "update", "patch", "apply", "delete"]);

/**
 * A fake Kubernetes API server with the behavior that an operator can observe. It serves HTTP, keeps objects of any
 * kind in memory, and has no schemas, admission or controllers. Tests can inject faults.
 */
export class FakeKube {
  readonly store = new ObjectStore();
  /** Every request, in order. */
  readonly calls: FakeCall[] = [];
  /** The resources whose kinds are not installed. Requests for them fail with 404. */
  readonly missing = new Set<string>();
  /** The interval at which each watch gets a bookmark. With 0, only a call of `bookmark` sends one. */
  bookmarkMs = 0;
  readonly #rules: { readonly rule: FaultRule; times: number }[] = [];
  readonly #watchers = new Set<Watcher>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #port = 0;
  #hanging = 0;

  /** Starts listening and returns the server's URL. */
  async start(): Promise<string> {
    this.store.onChange((change) => this.#broadcast(change));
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

  /** Applies a fault rule to future requests, until it has injected a fault `times` times. */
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
    for (const { response } of this.#watchers) response.end();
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
    };
    this.calls.push(call);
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
    try {
      this.#execute(call, target, request, response, fault?.kind === "lost-answer");
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      sendJson(response, error.code, statusBody(error));
    }
  }

  #execute(
    call: FakeCall,
    target: Target,
    request: IncomingMessage,
    response: ServerResponse,
    isResponseLost: boolean,
  ): void {
    if (this.missing.has(target.resource))
      throw new StatusError(404, "NotFound", "the server could not find the requested resource");
    if (call.verb === "watch") return this.#watch(call, target, response);
    const { code, body } = this.#computeResponse(call, target);
    if (isResponseLost) request.socket.destroy();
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

  #computeResponse(call: FakeCall, target: Target): { readonly code: number; readonly body: JsonObject } {
    const { store } = this;
    const manager = call.query.get("fieldManager") ?? call.headers["user-agent"]?.split("/")[0] ?? "unknown";
    const writer: Writer = { manager, isStatus: target.subresource === "status" };
    switch (call.verb) {
      case "get":
        return { code: 200, body: store.get(target) };
      case "list":
        return { code: 200, body: this.#listPage(call, target) };
      case "create":
        if (target.subresource === "eviction") return { code: 201, body: evict(store, target, call.body) };
        return { code: 201, body: store.create(target, call.body, writer) };
      case "update":
        return { code: 200, body: store.update(target, call.body, writer) };
      case "patch":
        return { code: 200, body: store.mergePatch(target, call.body, writer) };
      case "apply": {
        const { object, isNew } = store.apply(target, call.body, writer);
        return { code: isNew ? 201 : 200, body: object };
      }
      case "delete":
        return { code: 200, body: store.delete(target, (call.body["preconditions"] ?? {}) as JsonObject) };
      case "watch":
        throw new Error("a watch has no immediate response");
    }
  }

  #listPage({ query }: FakeCall, target: Target): JsonObject {
    const [version, startText] = (query.get("continue") ?? `${String(this.store.version)}:0`).split(":");
    if (Number(version) < this.store.compacted) {
      throw new StatusError(410, "Expired", "The provided continue parameter is too old");
    }
    const matching = this.store.list(target).filter((object) => isSelected(object, query.get("labelSelector")));
    const start = Number(startText);
    const limit = Number(query.get("limit") ?? "0") || matching.length;
    const items = matching.slice(start, start + limit).map(({ apiVersion: _version, kind: _kind, ...item }) => item);
    const next = start + limit < matching.length ? { continue: `${String(version)}:${String(start + limit)}` } : {};
    return { apiVersion: target.apiVersion, kind: "List", metadata: { resourceVersion: version, ...next }, items };
  }

  #watch({ query }: FakeCall, target: Target, response: ServerResponse): void {
    const from = Number(query.get("resourceVersion"));
    response.writeHead(200, { "Content-Type": "application/json" });
    response.flushHeaders();
    if (from < this.store.compacted) {
      const expired = new StatusError(410, "Expired", `too old resource version: ${String(from)}`);
      response.end(`${JSON.stringify({ type: "ERROR", object: statusBody(expired) })}\n`);
      return;
    }
    // A watch from a future version gets no events until the store reaches that version.
    const watcher: Watcher = { target, from, selector: query.get("labelSelector"), response };
    for (const change of this.store.since(from)) notifyWatcher(watcher, change);
    this.#watchers.add(watcher);
    const timer = setTimeout(() => response.end(), Number(query.get("timeoutSeconds") ?? "1800") * 1000);
    const bookmarks = this.bookmarkMs > 0 ? setInterval(() => this.#bookmark(watcher), this.bookmarkMs) : undefined;
    response.once("close", () => {
      clearTimeout(timer);
      clearInterval(bookmarks);
      this.#watchers.delete(watcher);
    });
  }

  #bookmark(watcher: Watcher): void {
    const { target, from, response } = watcher;
    // A muted watch gets no bookmarks.
    if (this.store.version < from || !this.#watchers.has(watcher)) return;
    const metadata = { resourceVersion: String(this.store.version) };
    send(response, { type: "BOOKMARK", object: { apiVersion: target.apiVersion, kind: "Bookmark", metadata } });
  }

  #broadcast(change: Change): void {
    for (const watcher of this.#watchers) notifyWatcher(watcher, change);
  }
}

/**
 * Sends a change to a watch if the change matches the watch's resource and namespace. A modified object that does not
 * match the watch's selector is reported as deleted.
 */
function notifyWatcher(
  { target, from, selector, response }: Watcher,
  { resource, type, version, object }: Change,
): void {
  if (version <= from) return;
  const isInNamespace = target.namespace === undefined || target.namespace === object.metadata.namespace;
  if (resource !== target.resource || !isInNamespace) return;
  if (isSelected(object, selector)) send(response, { type, object });
  else if (type === "MODIFIED") send(response, { type: "DELETED", object });
}

function isSelected({ metadata }: StoredObject, selector: string | null): boolean {
  return matchesLabelSelector(metadata.labels ?? {}, selector);
}

function send(response: ServerResponse, event: object): void {
  if (!response.writableEnded) response.write(`${JSON.stringify(event)}\n`);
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
