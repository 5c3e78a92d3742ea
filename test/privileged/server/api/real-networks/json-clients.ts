import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { prefixEnd } from "#/server/client/prefix-end.ts";
import { emptyHistory, type Holder } from "#/test/bench/faults/history.ts";
import { CALL_TIMEOUT_MS, monotonicMs } from "#/test/bench/faults/workload.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";

const WRITERS = 6;
const WATCHERS = 3;
const WRITE_PAUSE_MS = 20;
const RESUME_PAUSE_MS = 100;

/** JSON clients that keep their connections. The writers never repeat a put, and the watchers resume. */
export class JsonClients implements AsyncDisposable {
  readonly history = emptyHistory(WATCHERS);
  readonly #agent = new Agent({ keepAlive: true });
  readonly #url: string;
  readonly #prefix: string;
  readonly #writers: readonly Promise<void>[];
  #nextNumber = 0;
  #isStopped = false;

  constructor(url: string, prefix: string) {
    this.#url = url;
    this.#prefix = prefix;
    this.#writers = Array.from({ length: WRITERS }, () => this.#write());
    for (const holder of this.history.holders) void this.#watch(holder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
    this.#agent.destroy();
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const call = { kind: "put", number: this.#nextNumber++, startMs: monotonicMs() } as const;
      const body = { key: btoa(this.#prefix + call.number), value: btoa("value") };
      const outcome = await this.#post("/v3/kv/put", body, AbortSignal.timeout(CALL_TIMEOUT_MS))
        .then(json)
        .then(({ header }) => ({ revision: Number(header.revision) }))
        .catch((error) => ({ error: error.message }));
      this.history.calls.push({ ...call, ...outcome, atMs: monotonicMs() });
      await sleep(WRITE_PAUSE_MS);
    }
  }

  async #watch({ events }: Holder): Promise<void> {
    const range = {
      key: btoa(this.#prefix),
      range_end: Buffer.from(prefixEnd(bytes(this.#prefix))).toString("base64"),
    };
    while (!this.#isStopped) {
      const create_request = { ...range, start_revision: (events.at(-1)?.revision ?? 0) + 1 };
      try {
        for await (const line of createInterface(await this.#post("/v3/watch", { create_request })))
          for (const { kv } of JSON.parse(line).result?.events ?? [])
            events.push({ revision: Number(kv.mod_revision), atMs: monotonicMs() });
      } catch {
        // The stream has ended with its member.
      }
      await sleep(RESUME_PAUSE_MS);
    }
  }

  async #post(path: string, body: object, signal?: AbortSignal): Promise<IncomingMessage> {
    const outgoing = request(this.#url + path, { method: "POST", agent: this.#agent, signal });
    const [response] = await once(outgoing.on("error", () => undefined).end(JSON.stringify(body)), "response");
    if (response.statusCode === 200) return response;
    throw new Error(`HTTP ${response.resume().statusCode}`);
  }
}
