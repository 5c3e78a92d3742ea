import { Client } from "../../server/client/client.ts";
import type { ClientTls } from "../../server/client/client-tls.ts";
import type { UserLogin } from "../../server/client/login.ts";

/** Connections that are kept for endpoints that are asked again and again: as many as a few hundred members need. */
const MAX_CLIENTS = 512;

/** Clients of one cluster's members. */
export interface MemberClients {
  /** The client that asks these endpoints in this order; whoever gets it does not close it. */
  readonly of: (...endpoints: readonly string[]) => Client;
}

/** A certificate to call members with. */
export interface MemberTls extends ClientTls {
  /** Another certificate has another one. */
  readonly version: string;
}

/**
 * Clients by endpoints. Whoever looks at the same members every few seconds must not connect anew each time, and members
 * come and go with other addresses: those not used for longest are closed when there are too many.
 */
export class EndpointClients implements MemberClients {
  /** In the order of their last use. */
  readonly #clients = new Map<string, Client>();

  of(...endpoints: readonly string[]): Client {
    return this.#getOrCreate(endpoints, undefined);
  }

  /** The same for members that want to see a certificate. */
  withTls(tls: MemberTls): MemberClients {
    return { of: (...endpoints) => this.#getOrCreate(endpoints, tls) };
  }

  /** The same for members that want a password. */
  withLogin(user: UserLogin): MemberClients {
    return { of: (...endpoints) => this.#getOrCreate(endpoints, undefined, user) };
  }

  close(): void {
    for (const key of this.#clients.keys()) this.#close(key);
  }

  #getOrCreate(endpoints: readonly string[], tls: MemberTls | undefined, user?: UserLogin): Client {
    const key = JSON.stringify([tls?.version, user, endpoints]);
    const client = this.#clients.get(key) ?? new Client({ endpoints, ...(tls && { tls }), ...(user && { user }) });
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
