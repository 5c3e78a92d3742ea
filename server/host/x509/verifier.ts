import { X509Certificate } from "node:crypto";
import { getCACertificates } from "node:tls";
import { chainRefusal, type Purpose } from "./certificate-chain.ts";
import { readCertificate, type Certificate } from "./certificate.ts";
import { nodeClock } from "../node-clock.ts";
import { trustSystemAuthorities } from "./system-authorities.ts";
import type { FreshMaterial, TlsMaterial } from "../tls/tls-material.ts";

/**
 * Verifies certificate chains against a port's trusted CAs by the rules of Go, and therefore of etcd. OpenSSL's own
 * result is ignored, because it rejects certificates that existing clusters use: keys marked for encipherment only, an
 * intermediate CA that is trusted without its root, and mismatched key identifiers.
 */
export class CertificateVerifier {
  readonly #material: FreshMaterial;
  readonly #purpose: Purpose;
  #known: TlsMaterial | undefined;
  #trusted: readonly Certificate[] = [];

  /** Of whom the files of the material trust. */
  constructor(material: FreshMaterial, purpose: Purpose) {
    this.#material = material;
    this.#purpose = purpose;
  }

  /** Why nobody who is trusted vouches for the first of these; undefined: somebody does. */
  refusalOf(shown: readonly Certificate[]): string | undefined {
    this.#readAuthorities();
    const refusal = chainRefusal(shown, { trusted: this.#trusted, purpose: this.#purpose, nowMs: nodeClock.unixMs() });
    return refusal && `tls: failed to verify certificate: ${refusal}`;
  }

  #readAuthorities(): void {
    const { current } = this.#material;
    if (current === this.#known) return;
    this.#trusted = readAuthorities(current.ca ?? defaultAuthorities());
    this.#known = current;
  }
}

function defaultAuthorities(): readonly string[] {
  trustSystemAuthorities();
  return getCACertificates("default");
}

/** One that cannot be read must not cost all others. */
function readAuthorities(pems: readonly string[]): readonly Certificate[] {
  return pems.flatMap((pem) => {
    try {
      return [readCertificate(new X509Certificate(pem))];
    } catch {
      return [];
    }
  });
}
