import { Client, RpcError, type ClientOptions } from "#/server/client/client.ts";
import { KeptLease } from "#/server/client/kept-lease.ts";
import { watchChanges } from "#/server/client/watch-changes.ts";
import { Code } from "#/server/lib/rpc/status.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { PATIENT } from "./soak-part.ts";

const LEASE_SECONDS = 60;

/** An application that keeps one client, one watch and one lease for a whole part. */
export class SteadyClient {
  readonly name: string;
  readonly #client: Client;
  readonly #lease: KeptLease;
  /** The version of the key in the last event. Each write raises it by one. */
  #version = 0n;
  #watchedRevision = 0;
  #watchFailure: unknown;

  private constructor(name: string, client: Client, lease: KeptLease) {
    this.name = name;
    this.#client = client;
    this.#lease = lease;
  }

  static async start(name: string, options: ClientOptions): Promise<SteadyClient> {
    const client = new Client(options);
    atEnd(() => client.close());
    const { header } = await client.kv.range({ key: bytes(name) }, PATIENT);
    const lease = await KeptLease.grant(client, { ttlSeconds: LEASE_SECONDS });
    const stop = new AbortController();
    atEnd(() => (lease.stop(), stop.abort()));
    const steady = new SteadyClient(name, client, lease);
    steady.#watch(Number(header?.revision) + 1, stop.signal).catch((error: unknown) => (steady.#watchFailure = error));
    return steady;
  }

  /** Writes the key with the lease, waits for its event, and returns the revision. */
  async work(): Promise<number> {
    const revision = await this.#put();
    const hasEvent = (): boolean => this.#watchedRevision >= revision || this.#watchFailure !== undefined;
    await waitUntil(`the watch of ${this.name} has the write`, () => hasEvent() || undefined, { everyMs: 20 });
    if (this.#watchFailure !== undefined)
      throw new Error(`the watch of ${this.name} failed`, { cause: this.#watchFailure });
    if (this.#lease.lost.aborted) throw new Error(`${this.name} lost its lease`, { cause: this.#lease.lost.reason });
    return revision;
  }

  /** Repeats only a write that is unavailable or late, as one is if it meets a connection that was just cut. */
  async #put(): Promise<number> {
    const request = { key: bytes(this.name), lease: this.#lease.id };
    const result = await waitUntil(`${this.name} writes`, () =>
      this.#client.kv.put(request).catch((error: unknown) => {
        const isCut = error instanceof RpcError && [Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED].includes(error.code);
        if (isCut) throw error;
        return new Error(`the write of ${this.name} failed`, { cause: error });
      }),
    );
    if (result instanceof Error) throw result;
    return Number(result.header?.revision);
  }

  async #watch(startRevision: number, signal: AbortSignal): Promise<void> {
    for await (const { revision, events } of watchChanges(this.#client, {
      key: bytes(this.name),
      startRevision,
      signal,
    })) {
      for (const { kv } of events)
        if (kv?.version !== ++this.#version) throw new Error(`version ${String(this.#version)} is missing or repeated`);
      this.#watchedRevision = revision;
    }
  }
}
