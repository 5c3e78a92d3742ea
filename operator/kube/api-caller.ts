import type { IncomingMessage } from "node:http";
import { AgentPool, type ConnectionPurpose } from "./agent-pool.ts";
import { describeCall, resourceName, VERB_ENCODINGS, type ApiCall, type FinishedCall } from "./api-call.ts";
import { pause, type Clock } from "./clock.ts";
import type { Connection } from "./connection.ts";
import { Deadline } from "./deadline.ts";
import { connectionFault, openExchange, readBody } from "./http-exchange.ts";
import { KubeError } from "./kube-error.ts";
import { resourcePath } from "./resource-kind.ts";
import { CALL_ATTEMPTS_MAX, retryDelayMs } from "./retry-policy.ts";
import { statusFault, statusMessage, type StatusBody } from "./status-fault.ts";

/** The default timeout for one attempt. */
const CALL_TIMEOUT_MS = 30_000;
/** A call that has lasted this long is not retried. */
const CALL_TOTAL_MS = 60_000;

/** The dependencies and settings of an `ApiCaller`. */
export interface ApiCallerOptions {
  readonly connection: Connection;
  readonly clock: Clock;
  /** Returns a number from 0 to 1, for retry jitter. */
  readonly random: () => number;
  readonly userAgent: string;
  /** The name under which writes appear in `managedFields`. Defaults to the operator's. */
  readonly fieldManager?: string;
  /** Called after every attempt, for metrics. */
  readonly observe?: (call: FinishedCall) => void;
  /** Checked before each write attempt. Returns false as soon as this operator has lost leadership. */
  readonly mayWrite?: () => boolean;
}

/**
 * Sends calls to the API server. It handles authentication and timeouts, retries where that is safe, and maps failures
 * to a `KubeFault`.
 */
export class ApiCaller {
  readonly #options: ApiCallerOptions;
  readonly #server: URL;
  readonly #agents: AgentPool;

  constructor(options: ApiCallerOptions) {
    this.#options = options;
    this.#server = new URL(options.connection.server);
    this.#agents = new AgentPool(this.#server);
  }

  /** Sends a call and returns the decoded response body. Every failure is a `KubeError`. */
  async call(call: ApiCall): Promise<unknown> {
    const { clock, random } = this.#options;
    const startMs = clock.monotonicMs();
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#attempt(call);
      } catch (error) {
        if (!(error instanceof KubeError) || clock.monotonicMs() - startMs > CALL_TOTAL_MS) throw error;
        const { isIdempotent } = VERB_ENCODINGS[call.verb];
        const attemptsMax = call.attemptsMax ?? CALL_ATTEMPTS_MAX;
        const delayMs = retryDelayMs({ fault: error.fault, isIdempotent, attempt, attemptsMax }, random);
        if (delayMs === undefined) throw error;
        await pause(clock, delayMs, call.signal);
      }
    }
  }

  /**
   * Yields the chunks of a streaming response, and never retries. The response must start within the normal call
   * timeout. After that, each chunk must arrive within `idleTimeoutMs`, so that a dead connection is abandoned.
   */
  async *stream(call: ApiCall, idleTimeoutMs: number): AsyncGenerator<Buffer, void, undefined> {
    const deadline = this.#createDeadline(call);
    const startMs = this.#options.clock.monotonicMs();
    let isOpen = false;
    try {
      const response = await this.#open(call, "watch", deadline.signal);
      if (!isSuccess(response)) throw await responseError(call, response);
      isOpen = true;
      this.#observe(call, "200", startMs);
      deadline.extend(idleTimeoutMs);
      for await (const chunk of response as AsyncIterable<Buffer>) {
        deadline.extend(idleTimeoutMs);
        yield chunk;
      }
    } catch (error) {
      const failure = this.#toKubeError(call, error, deadline);
      if (!isOpen) this.#observe(call, metricCode(failure), startMs);
      throw failure;
    } finally {
      deadline.end();
    }
  }

  /** Closes every connection. */
  close(): void {
    this.#agents.close();
  }

  async #attempt(call: ApiCall): Promise<unknown> {
    const startMs = this.#options.clock.monotonicMs();
    const deadline = this.#createDeadline(call);
    try {
      this.#checkMayWrite(call);
      const response = await this.#open(call, "call", deadline.signal);
      if (!isSuccess(response)) throw await responseError(call, response);
      const text = await readBody(response);
      this.#observe(call, String(response.statusCode), startMs);
      return text === "" ? undefined : JSON.parse(text);
    } catch (error) {
      const failure = this.#toKubeError(call, error, deadline);
      this.#observe(call, metricCode(failure), startMs);
      throw failure;
    } finally {
      deadline.end();
    }
  }

  async #open(call: ApiCall, purpose: ConnectionPurpose, signal: AbortSignal): Promise<IncomingMessage> {
    const credentials = await this.#options.connection.credentials();
    // Getting the credentials can be slow, for example with an exec plugin.
    if (signal.aborted) throw new Error("canceled before it was sent");
    this.#checkMayWrite(call);
    const encoding = VERB_ENCODINGS[call.verb];
    const body = call.body === undefined ? undefined : JSON.stringify(call.body);
    const response = await openExchange({
      method: encoding.method,
      url: this.#url(call),
      headers: {
        ...credentials.headers,
        Accept: "application/json",
        "User-Agent": this.#options.userAgent,
        ...("contentType" in encoding &&
          body !== undefined && {
            "Content-Type": encoding.contentType,
            "Content-Length": String(Buffer.byteLength(body)),
          }),
      },
      body,
      agent: this.#agents.agentFor(credentials, purpose),
      signal,
    });
    if (response.statusCode === 401) this.#options.connection.onUnauthorized?.();
    return response;
  }

  #url({ kind, target, query = {} }: ApiCall): URL {
    const url = new URL(this.#server);
    url.pathname = url.pathname.replace(/\/$/, "") + resourcePath(kind, target);
    for (const [name, value] of Object.entries(query)) {
      if (value !== undefined) url.searchParams.set(name, String(value));
    }
    return url;
  }

  #checkMayWrite(call: ApiCall): void {
    if (!VERB_ENCODINGS[call.verb].isWrite || this.#options.mayWrite?.() !== false) return;
    throw new KubeError(
      { kind: "NotLeader" },
      `${describeCall(call)}: not sent, because this operator is not the leader`,
    );
  }

  #createDeadline({ timeoutMs = CALL_TIMEOUT_MS, signal }: ApiCall): Deadline {
    return new Deadline(this.#options.clock, timeoutMs, signal);
  }

  #toKubeError(call: ApiCall, error: unknown, deadline: Deadline): KubeError {
    const description = describeCall(call);
    if (deadline.reason === "timeout") {
      const seconds = String(deadline.timeoutMs / 1000);
      return new KubeError({ kind: "Timeout" }, `${description}: the API server did not respond for ${seconds} s`, {
        cause: error,
      });
    }
    if (deadline.reason === "cancelled") {
      return new KubeError({ kind: "Cancelled" }, `${description}: canceled by the caller`, { cause: error });
    }
    if (error instanceof KubeError) return error;
    if (error instanceof SyntaxError) {
      return new KubeError({ kind: "Unavailable", isSent: true }, `${description}: the response is not JSON`, {
        cause: error,
      });
    }
    return connectionFault(error, this.#server.origin);
  }

  #observe(call: ApiCall, code: string, startMs: number): void {
    const durationMs = this.#options.clock.monotonicMs() - startMs;
    this.#options.observe?.({ verb: call.verb, resource: resourceName(call), code, durationMs });
  }
}

function isSuccess({ statusCode = 0 }: IncomingMessage): boolean {
  return statusCode >= 200 && statusCode < 300;
}

function metricCode({ status, fault }: KubeError): string {
  return status === undefined ? fault.kind : String(status);
}

async function responseError(call: ApiCall, response: IncomingMessage): Promise<KubeError> {
  const status = response.statusCode ?? 0;
  const body = parseStatus(await readBody(response));
  const fault = statusFault(status, body, response.headers["retry-after"]);
  return new KubeError(fault, `${describeCall(call)}: ${statusMessage(status, body)}`, { status });
}

function parseStatus(text: string): StatusBody {
  try {
    return JSON.parse(text) as StatusBody;
  } catch {
    return text.trim() === "" ? {} : { message: text.trim().slice(0, 500) };
  }
}
