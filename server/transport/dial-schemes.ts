/**
 * Whether connections to peers are secured: as the scheme of each URL says, always, or where the peer takes it. The last one is
 * for clusters that go over to TLS, or back, while they serve: their URLs stay as they are.
 */
export type PeerSecurity = "by-url-scheme" | "always" | "where-possible";

/** Which of both a peer takes, of those that are called with TLS where possible. */
export class DialSchemes {
  readonly #security: PeerSecurity;
  /** Addresses where the last attempt with TLS led to nothing. */
  readonly #plaintextAddresses = new Set<string>();

  constructor(security: PeerSecurity) {
    this.#security = security;
  }

  /** Whether to call the peer at this address with TLS. */
  shouldUseTls(address: string, isTlsUrl: boolean): boolean {
    if (this.#security === "by-url-scheme") return isTlsUrl;
    return this.#security === "always" || !this.#plaintextAddresses.has(address);
  }

  /** The peer is there and gave no answer; whether the other way is worth a try. */
  onProtocolFailure(address: string, usedTls: boolean): boolean {
    if (this.#security !== "where-possible") return false;
    if (usedTls) this.#plaintextAddresses.add(address);
    else this.#plaintextAddresses.delete(address);
    return true;
  }

  /** Nobody is there: whoever comes back may take TLS. */
  onUnreachable(address: string): void {
    this.#plaintextAddresses.delete(address);
  }
}
