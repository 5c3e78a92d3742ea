import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#/server/client/client.ts";
import { APPEND_PREFIX } from "./appending-client.ts";

const RECONNECT_PAUSE_MS = 200;
/** After this time the watch is reopened on the next member, even if it still works. */
const WATCH_TIMEOUT_MS = 30_000;

/**
 * Watches all keys that `AppendingClient` writes, and records the revision of every event. Each reconnection uses the
 * next member.
 */
export class RevisionWatcher {
  readonly #endpoints: () => readonly Client[];
  readonly #revisions: number[] = [];
  readonly #compactions: number[] = [];
  #isStopped = false;
  #cancel: (() => void) | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(endpoints: () => readonly Client[]) {
    this.#endpoints = endpoints;
  }

  /** The revisions of the events, in order of arrival. */
  get revisions(): readonly number[] {
    return this.#revisions;
  }

  /**
   * The compaction revisions that the server reported when it canceled watches. The watcher resumes after each of these
   * revisions.
   */
  get compactions(): readonly number[] {
    return this.#compactions;
  }

  start(): void {
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel?.();
    await this.#running;
  }

  async #run(): Promise<void> {
    for (let attempt = 0; !this.#isStopped; attempt++) {
      const clients = this.#endpoints();
      const client = clients[attempt % Math.max(1, clients.length)];
      // A failed watch is reopened. The revisions recorded so far are kept.
      if (client) await this.#watch(client).catch(() => undefined);
      await sleep(RECONNECT_PAUSE_MS);
    }
  }

  async #watch({ watch }: Client): Promise<void> {
    const stream = watch.watch({ timeoutMs: WATCH_TIMEOUT_MS });
    this.#cancel = () => stream.cancel();
    const value = {
      key: Buffer.from(APPEND_PREFIX),
      rangeEnd: Buffer.from(`${APPEND_PREFIX.slice(0, -1)}0`),
      startRevision: BigInt(Math.max(this.#revisions.at(-1) ?? 0, ...this.#compactions) + 1),
    };
    void stream.send({ requestUnion: { case: "createRequest", value } });
    for await (const { events, canceled, compactRevision } of stream) {
      if (compactRevision > 0n) this.#compactions.push(Number(compactRevision));
      for (const { kv } of events) if (kv) this.#revisions.push(Number(kv.modRevision));
      if (canceled || this.#isStopped) return;
    }
  }
}
