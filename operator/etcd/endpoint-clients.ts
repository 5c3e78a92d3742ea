import type { Client } from "../../server/client/client.ts";
import type { ClientTls } from "../../server/client/client-tls.ts";
import type { UserLogin } from "../../server/client/login.ts";
import { maintenanceClient } from "./maintenance-client.ts";

/** The maximum number of cached clients, which is enough for a few hundred members. */
const MAX_CLIENTS = 512;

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
 * reconnect each time. Members and their addresses change over time, so the cache closes the least recently used client
 * when it is full.
 */
export class EndpointClients implements MemberClients {
  /** The clients, from the least to the most recently used. */
  readonly #clients = new Map<string, Client>();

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
    for (const key of this.#clients.keys()) this.#close(key);
  }

  #getOrCreate(endpoints: readonly string[], tls: MemberTls | undefined, user?: UserLogin): Client {
    const key = JSON.stringify([tls?.version, user, endpoints]);
    const client =
      this.#clients.get(key) ?? maintenanceClient({ endpoints, ...(tls && { tls }), ...(user && { user }) });
    this.#clients.delete(key);
    this.#clients.set(key, client);
    const [oldest] = this.#clients.keys();
    if (this.#clients.size > MAX_CLIENTS && oldest !== undefined) this.#close(oldest);
    return client;
  }

  #close(key: string): void {
    this.#clients.get(key)?.close();
    this.#clients.delete(key);
  }
}
