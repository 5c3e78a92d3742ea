import type { Client } from "../../server/client/client.ts";
import type { ClientTls } from "../../server/client/client-tls.ts";
import type { UserLogin } from "../../server/client/login.ts";
import { maintenanceClient } from "./maintenance-client.ts";

/** The maximum number of cached clients, which is enough for a few hundred members. */
const MAX_CLIENTS = 512;
/** How long an unused client is kept. A cluster's clients are used in each reconcile, at least every ten seconds. */
export const MAX_IDLE_MS = 60_000;
const SWEEP_INTERVAL_MS = 10_000;

/** The part of the operator's clock that the cache needs. */
interface SweepClock {
  monotonicMs(): number;
  every(periodMs: number, run: () => void): { cancel(): void };
}

/** A client of one or more members, for code that does not import the client itself. */
export type MemberClient = Client;

/** A source of clients for one cluster's members. */
export interface MemberClients {
  /** Returns the client that tries these endpoints in order. The caller must not close it. */
  readonly clientFor: (...endpoints: readonly string[]) => Client;
}

/** A client certificate for connections to members. */
export interface MemberTls extends ClientTls {
  /** Identifies the certificate in the cache. It changes whenever the certificate changes. */
  readonly version: string;
}

/**
 * A cache of clients, keyed by their endpoints. The operator polls the same members every few seconds, and must not
 * reconnect each time. Pods, addresses and certificates change over time, so the cache closes the clients that are no
 * longer used, and the least recently used one when it is full.
 */
export class EndpointClients implements MemberClients {
  /** The clients, from the least to the most recently used. */
  readonly #clients = new Map<string, { readonly client: Client; readonly usedMs: number }>();
  readonly #clock: SweepClock;
  readonly #sweeps: { cancel(): void };

  constructor(clock: SweepClock) {
    this.#clock = clock;
    this.#sweeps = clock.every(SWEEP_INTERVAL_MS, () => this.#sweep());
  }

  clientFor(...endpoints: readonly string[]): Client {
    return this.#getOrCreate(endpoints, undefined);
  }

  /** Returns a view of the cache for members that require a client certificate. */
  withTls(tls: MemberTls): MemberClients {
    return { clientFor: (...endpoints) => this.#getOrCreate(endpoints, tls) };
  }

  /** Returns a view of the cache for members that may require a certificate, a password or both. */
  withCredentials(tls: MemberTls | undefined, user: UserLogin | undefined): MemberClients {
    return { clientFor: (...endpoints) => this.#getOrCreate(endpoints, tls, user) };
  }

  close(): void {
    this.#sweeps.cancel();
    for (const key of this.#clients.keys()) this.#close(key);
  }

  #getOrCreate(endpoints: readonly string[], tls: MemberTls | undefined, user?: UserLogin): Client {
    const key = JSON.stringify([tls?.version, user, endpoints]);
    const client =
      this.#clients.get(key)?.client ?? maintenanceClient({ endpoints, ...(tls && { tls }), ...(user && { user }) });
    this.#clients.delete(key);
    this.#clients.set(key, { client, usedMs: this.#clock.monotonicMs() });
    this.#sweep();
    return client;
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, { usedMs }] of this.#clients) {
      if (nowMs - usedMs < MAX_IDLE_MS && this.#clients.size <= MAX_CLIENTS) return;
      this.#close(key);
    }
  }

  #close(key: string): void {
    this.#clients.get(key)?.client.close();
    this.#clients.delete(key);
  }
}
