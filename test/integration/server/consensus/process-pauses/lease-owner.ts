import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";

const RENEW_EVERY_MS = 400;
/** Long enough for a member to find the next leader. A paused member does not respond at all. */
const RESPONSE_TIMEOUT_MS = 1500;

/** A client that holds a lease and renews it through each member in turn, as clients with several endpoints do. */
export class LeaseOwner {
  readonly #clients: readonly Client[];
  readonly #ttlMs: number;
  readonly #isOver: () => boolean;
  readonly lost: string[] = [];
  renewals = 0;

  constructor(endpoints: readonly string[], ttlMs: number, isOver: () => boolean) {
    this.#clients = endpoints.map((endpoint) => new Client({ endpoints: [endpoint] }));
    this.#ttlMs = ttlMs;
    this.#isOver = isOver;
  }

  async run(): Promise<void> {
    while (!this.#isOver()) {
      const id = await this.#grant();
      if (id !== undefined) await this.#keepAlive(id, performance.now());
    }
    for (const client of this.#clients) client.close();
  }

  async #grant(): Promise<bigint | undefined> {
    for (const client of this.#clients) {
      const request = client.lease.leaseGrant({ TTL: BigInt(this.#ttlMs / 1000) }, { timeoutMs: RESPONSE_TIMEOUT_MS });
      const granted = await request.catch(() => undefined);
      if (granted) return granted.ID;
    }
    return undefined;
  }

  /**
   * Renews the lease until it expires or the run ends. Records the lease as lost if it expires less than its TTL after
   * the last renewal.
   */
  async #keepAlive(id: bigint, grantedMs: number): Promise<void> {
    let renewedMs = grantedMs;
    for (let attempt = 0; !this.#isOver(); attempt++) {
      const client = this.#clients[attempt % this.#clients.length];
      const requestedMs = performance.now();
      const ttl = client && (await renew(client, id));
      if (ttl === 0n) {
        const livedMs = performance.now() - renewedMs;
        if (livedMs < this.#ttlMs) this.lost.push(`${id.toString(16)} after ${livedMs.toFixed(0)} ms`);
        return;
      }
      if (ttl !== undefined) {
        renewedMs = requestedMs;
        this.renewals++;
        await sleep(RENEW_EVERY_MS);
      }
    }
  }
}

/**
 * Renews a lease and returns its TTL, which is 0 if the lease does not exist. Returns undefined if the request fails or
 * times out.
 */
async function renew(client: Client, ID: bigint): Promise<bigint | undefined> {
  const stream = client.lease.leaseKeepAlive();
  const timer = setTimeout(() => stream.cancel(), RESPONSE_TIMEOUT_MS);
  try {
    await stream.send({ ID });
    for await (const { TTL } of stream) return TTL;
  } catch {
    // The caller tries another member next.
  } finally {
    clearTimeout(timer);
    stream.cancel();
  }
  return undefined;
}
