import { Agent, request } from "node:http";
import type { FuzzStats } from "./fuzz-stats.ts";

const TIMEOUT_MS = 20_000;

/** One HTTP/1.1 request. */
export interface Http1Request {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Sends requests over keep-alive connections and records their outcomes. */
export class Http1Sender {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  readonly #url: URL;
  readonly #stats: FuzzStats;

  constructor(url: string, stats: FuzzStats) {
    this.#url = new URL(url);
    this.#stats = stats;
  }

  /** Sends one request. A stream is closed after `streamTimeoutMs`, regardless of what it has returned. */
  send({ method, path, headers = {}, body }: Http1Request, streamTimeoutMs?: number): Promise<void> {
    const stats = this.#stats;
    stats.sent++;
    return new Promise((resolve) => {
      let outcome = "cut";
      const { hostname, port } = this.#url;
      const outgoing = request({ agent: this.#agent, hostname, port, method, path, headers });
      const timer = setTimeout(() => {
        if (streamTimeoutMs === undefined) stats.unanswered++;
        outgoing.destroy();
      }, streamTimeoutMs ?? TIMEOUT_MS);
      outgoing.on("response", (response) => {
        outcome = `status ${String(response.statusCode)}`;
        response.on("error", () => undefined);
        response.resume();
      });
      outgoing.on("error", () => undefined);
      outgoing.on("close", () => {
        clearTimeout(timer);
        stats.recordOutcome(outcome);
        resolve();
      });
      outgoing.end(body);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}
