import { isDeepStrictEqual } from "node:util";
import { Client } from "../../../server/client/client.ts";
import type { ClientTls } from "../../../server/client/client-tls.ts";

/** One connection a pod address, kept while its pod is of use. */
export class EtcdClients {
  readonly #byAddress = new Map<string, Client>();
  #tls: ClientTls | undefined;

  /** From now on members are called with TLS, or again without it. */
  useTls(tls: ClientTls | undefined): void {
    if (isDeepStrictEqual(tls, this.#tls)) return;
    this.close();
    this.#tls = tls;
  }

  /** The client of the member at that address. */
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

  /** Ends connections to addresses that nobody has any more. */
  keepOnly(addresses: readonly string[]): void {
    for (const [address, client] of this.#byAddress) {
      if (addresses.includes(address)) continue;
      client.close();
      this.#byAddress.delete(address);
    }
  }

  close(): void {
    this.keepOnly([]);
  }
}
