import { isDeepStrictEqual } from "node:util";
import { Client } from "#/server/client/client.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";

/** Caches one client per pod address. */
export class EtcdClients {
  readonly #byAddress = new Map<string, Client>();
  #tls: ClientTls | undefined;

  /** Sets the TLS settings for later calls, or disables TLS if undefined. A change closes the existing clients. */
  useTls(tls: ClientTls | undefined): void {
    if (isDeepStrictEqual(tls, this.#tls)) return;
    this.close();
    this.#tls = tls;
  }

  /** Returns the client for the member at this address, and creates it if necessary. */
  forAddress(address: string): Client {
    let client = this.#byAddress.get(address);
    if (!client) {
      const tls = this.#tls;
      const endpoints = [`${tls ? "https" : "http"}://${address}:2379`];
      client = new Client({ endpoints, ...(tls && { tls }) });
      this.#byAddress.set(address, client);
    }
    return client;
  }

  /** Closes the clients for all addresses that are not in the list. */
  closeAllExcept(addresses: readonly string[]): void {
    for (const [address, client] of this.#byAddress) {
      if (addresses.includes(address)) continue;
      client.close();
      this.#byAddress.delete(address);
    }
  }

  close(): void {
    this.closeAllExcept([]);
  }
}
