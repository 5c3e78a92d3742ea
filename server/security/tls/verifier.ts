import { X509Certificate } from "node:crypto";
import { getCACertificates } from "node:tls";
import { verifyChain, type Purpose } from "../x509/certificate-chain.ts";
import { readCertificate, type Certificate } from "../x509/certificate.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { trustSystemCAs } from "../x509/system-cas.ts";
import type { HeldTlsMaterial, TlsMaterial } from "./tls-material.ts";

/** The number of accepted chains that a verifier remembers. A chain takes about 10 KiB for each certificate. */
export const MAX_RECALLED_CHAINS = 64;

/**
 * Verifies certificate chains against a port's trusted CAs by the rules of Go, and therefore of etcd. OpenSSL's own
 * result is ignored, because it rejects certificates that existing clusters use: keys marked for encipherment only, an
 * intermediate CA that is trusted without its root, and mismatched key identifiers.
 */
export class CertificateVerifier {
  readonly #material: HeldTlsMaterial;
  readonly #purpose: Purpose;
  #loadedMaterial: TlsMaterial | undefined;
  #trusted: readonly Certificate[] = [];
  /** The chains that were accepted most recently, oldest first. Many clients often share one certificate. */
  #accepted: (readonly Certificate[])[] = [];

  /** The verifier trusts the CAs in `material`. */
  constructor(material: HeldTlsMaterial, purpose: Purpose) {
    this.#material = material;
    this.#purpose = purpose;
  }

  /** The chains that were accepted most recently. The caller must verify one again before it relies on it. */
  get accepted(): readonly (readonly Certificate[])[] {
    return this.#accepted;
  }

  /**
   * Returns the parsed form of a recently accepted chain with exactly these bytes. The caller must still verify it,
   * because the time and the trusted CAs may have changed.
   */
  recall(chain: readonly Buffer[]): readonly Certificate[] | undefined {
    return this.#accepted.findLast(
      (known) => known.length === chain.length && chain.every((der, index) => known[index]?.x509.raw.equals(der)),
    );
  }

  /**
   * Verifies that the first certificate chains to a trusted certificate. Returns the reason for rejection, or undefined
   * if the chain is valid.
   */
  verify(presented: readonly Certificate[]): string | undefined {
    this.#refreshTrustedCAs();
    const reason = verifyChain(presented, {
      trusted: this.#trusted,
      purpose: this.#purpose,
      nowMs: nodeClock.unixMs(),
    });
    if (reason !== undefined) return `tls: failed to verify certificate: ${reason}`;
    this.#accepted = [...this.#accepted.filter((known) => known !== presented), presented].slice(-MAX_RECALLED_CHAINS);
    return undefined;
  }

  #refreshTrustedCAs(): void {
    const { current } = this.#material;
    if (current === this.#loadedMaterial) return;
    this.#trusted = parseCAs(current.ca ?? defaultCAs());
    this.#loadedMaterial = current;
  }
}

function defaultCAs(): readonly string[] {
  trustSystemCAs();
  return getCACertificates("default");
}

/** Parses CA certificates and skips invalid ones, so that one invalid certificate does not make all others unusable. */
function parseCAs(pems: readonly string[]): readonly Certificate[] {
  return pems.flatMap((pem) => {
    try {
      return [readCertificate(new X509Certificate(pem))];
    } catch {
      return [];
    }
  });
}
