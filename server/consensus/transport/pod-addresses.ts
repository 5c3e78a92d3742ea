import dns from "node:dns";
import { isIP, type LookupFunction, type Socket } from "node:net";
import type { Clock } from "../../lib/ports/clock.ts";

/** How long a learned address takes precedence over DNS. Kubernetes' DNS caches an answer for half of this time. */
export const MAX_ADDRESS_AGE_MS = 60_000;

/**
 * The addresses that a member in a pod has learned for the other pods of its cluster. A restarted pod has a new address,
 * while DNS still returns the old one, at which packets vanish without an error.
 *
 * A learned address replaces only the DNS lookup. TLS still verifies the host name of the peer's URL.
 */
export class PodAddresses {
  readonly #hostSuffix: string;
  readonly #clock: Clock;
  readonly #aliases: ReadonlyMap<string, string>;
  readonly #byHost = new Map<string, { readonly address: string; readonly learnedMs: number }>();

  /**
   * The host name of a pod is `POD.hostSuffix`. Other hosts may be behind a proxy, so their addresses are never learned.
   * `aliases` gives the DNS names or IP addresses at which to dial such hosts, as `HOST=ALIAS,HOST=ALIAS`.
   */
  constructor(hostSuffix: string, clock: Clock, aliases = "") {
    this.#hostSuffix = `.${hostSuffix}`;
    this.#clock = clock;
    const pairs = aliases.split(",").map((pair) => pair.split("="));
    this.#aliases = new Map(pairs.flatMap(([host, alias]) => (host && alias ? [[host, alias] as const] : [])));
  }

  /** Returns the function that resolves a host through its alias, if it has one. */
  aliasLookup(host: string): LookupFunction | undefined {
    const alias = this.#aliases.get(host);
    if (alias === undefined) return undefined;
    return isIP(alias) === 0 ? (_host, options, callback) => dns.lookup(alias, options, callback) : fixedLookup(alias);
  }

  /** Records the address of the pod that has these peer URLs. Returns whether that changes the address to dial. */
  learn(peerUrls: readonly string[], address: string): boolean {
    const hosts = peerUrls.flatMap((url) => URL.parse(url)?.hostname ?? []);
    const host = hosts.find((name) => name.endsWith(this.#hostSuffix));
    if (host === undefined || isIP(address) === 0) return false;
    const isNew = this.addressOf(host) !== address;
    this.#byHost.set(host, { address, learnedMs: this.#clock.monotonicMs() });
    return isNew;
  }

  addressOf(host: string): string | undefined {
    const entry = this.#byHost.get(host);
    return entry && this.#clock.monotonicMs() - entry.learnedMs < MAX_ADDRESS_AGE_MS ? entry.address : undefined;
  }

  /** Returns to DNS after a failure at `address`, unless a newer address has been learned since. */
  forget(host: string, address: string): void {
    if (this.#byHost.get(host)?.address === address) this.#byHost.delete(host);
  }
}

/** Returns a lookup function that resolves every name to `address`. */
export function fixedLookup(address: string): LookupFunction {
  const family = isIP(address);
  return (_host, { all }, callback) => {
    // As with DNS, the result must come after the caller has added its listeners to the socket.
    setImmediate(() => (all ? callback(null, [{ address, family }]) : callback(null, address, family)));
  };
}

/** Returns the address of the pod that opened a connection, or undefined if a service mesh's sidecar hides it. */
export function sourceAddress(socket: Pick<Socket, "remoteAddress" | "localAddress">): string | undefined {
  const [remote, local] = [socket.remoteAddress, socket.localAddress].map((text) => text?.replace(/^::ffff:/, ""));
  return remote === local || (isLoopback(remote) && !isLoopback(local)) ? undefined : remote;
}

function isLoopback(address = ""): boolean {
  return address.startsWith("127.") || address === "::1" || address === "::6";
}
