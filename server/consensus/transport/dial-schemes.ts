/**
 * The policy for using TLS on connections to peers: according to each URL's scheme, always, or if the peer accepts TLS.
 * The last mode is for clusters that switch to or from TLS while they are running, without changing their URLs.
 */
export type PeerSecurity = "by-url-scheme" | "always" | "where-possible";

/** Marks a plaintext response from a port that also accepts TLS. Such a peer does not depend on plaintext. */
export const ACCEPTS_TLS_HEADER = "x-kvorum-accepts-tls";

/**
 * Chooses between TLS and plaintext for each peer address. In the mode "where-possible", it remembers which one the
 * peer accepts.
 */
export class DialSchemes {
  readonly #security: PeerSecurity;
  /** The addresses at which the last TLS attempt failed. */
  readonly #plaintextAddresses = new Set<string>();

  constructor(security: PeerSecurity) {
    this.#security = security;
  }

  /** Checks whether to use TLS for the peer at this address. */
  shouldUseTls(address: string, isTlsUrl: boolean): boolean {
    if (this.#security === "by-url-scheme") return isTlsUrl;
    return this.#security === "always" || !this.#plaintextAddresses.has(address);
  }

  /**
   * Records that the peer accepted the connection but did not respond. Returns whether the other scheme is worth
   * trying.
   */
  onProtocolFailure(address: string, usedTls: boolean): boolean {
    if (this.#security !== "where-possible") return false;
    if (usedTls) this.#plaintextAddresses.add(address);
    else this.#plaintextAddresses.delete(address);
    return true;
  }

  /** Records that the peer is unreachable. TLS is tried first again, because the peer may accept it after a restart. */
  onUnreachable(address: string): void {
    this.#plaintextAddresses.delete(address);
  }
}
