import { readFileSync, statSync } from "node:fs";
import { revokedSerials } from "./revoked-serials.ts";

/**
 * A certificate revocation list (CRL) in a DER file, reloaded when the file changes. As in etcd, only the serial
 * numbers count: the list's signature and dates are not checked. While the file is unreadable, every certificate is
 * rejected.
 */
export class RevocationList {
  readonly #path: string;
  #fingerprint = "";
  #serials: ReadonlySet<string> = new Set();

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Checks hexadecimal serial numbers against the list. Returns the reason for rejection, or undefined if none is
   * revoked.
   */
  check(serials: readonly string[]): string | undefined {
    try {
      this.#refresh();
    } catch (error) {
      return `cannot read the certificate revocation list ${this.#path}: ${(error as Error).message}`;
    }
    const revoked = serials.map(normalizeSerial).find((serial) => this.#serials.has(serial));
    return revoked === undefined ? undefined : `transport: certificate serial ${revoked} revoked`;
  }

  #refresh(): void {
    const { ino, size, mtimeMs } = statSync(this.#path);
    const fingerprint = `${String(ino)}:${String(size)}:${String(mtimeMs)}`;
    if (fingerprint === this.#fingerprint) return;
    this.#serials = new Set(revokedSerials(readFileSync(this.#path)).map(normalizeSerial));
    this.#fingerprint = fingerprint;
  }
}

/** Normalizes a serial number to lowercase hexadecimal in whole bytes, without leading zero bytes. */
function normalizeSerial(hex: string): string {
  const digits = hex.toLowerCase().replace(/^0+/, "");
  return digits.length % 2 === 0 ? digits : `0${digits}`;
}
