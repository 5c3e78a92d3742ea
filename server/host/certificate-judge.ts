import { X509Certificate } from "node:crypto";
import { getCACertificates, type TLSSocket } from "node:tls";
import { chainRefusal, type Purpose } from "./certificate-chain.ts";
import { readCertificate, type Certificate } from "./certificate.ts";
import { nodeClock } from "./node-clock.ts";
import { everyCertificate, isCircular, linkedCertificates, readShown } from "./shown-certificates.ts";
import { trustSystemAuthorities } from "./system-authorities.ts";
import type { FreshMaterial, TlsMaterial } from "./tls-material.ts";

/** Memory that `everyCertificate` may have left to be collected, and what it costs for a certificate and for each of its bytes. */
const MAX_GARBAGE_BYTES = 16 * 1024 * 1024;
const CERTIFICATE_BYTES = 4096;
const BYTES_A_BYTE = 4;

export interface Verdict {
  /** The other side's own certificate first; none if it has shown none. */
  readonly shown: readonly Certificate[];
  /** Undefined: somebody who is trusted vouches for it. */
  readonly refusal: string | undefined;
}

/**
 * Decides on certificates as Go does, and so every member of etcd. OpenSSL's own verdict is not asked: it refuses what
 * clusters run with (keys that are said to be for encipherment alone, an intermediate authority that is trusted without its
 * root, key identifiers that do not fit).
 */
export class CertificateJudge {
  readonly #material: FreshMaterial;
  readonly #purpose: Purpose;
  /** Good chains that OpenSSL does not link, by the fingerprints of their first certificates. */
  readonly #oddChains = new Map<string, readonly Certificate[]>();
  readonly #collected = new FinalizationRegistry<number>((bytes) => void (this.#garbageBytes -= bytes));
  #garbageBytes = 0;
  #isCircular = false;
  #known: TlsMaterial | undefined;
  #trusted: readonly Certificate[] = [];

  /** Of whom the files of the material trust. */
  constructor(material: FreshMaterial, purpose: Purpose) {
    this.#material = material;
    this.#purpose = purpose;
  }

  /**
   * Judges the other side of a connection; throws if a certificate cannot be read. All that it has shown is looked at only if
   * OpenSSL's chain is not enough, and no faster than its memory comes back: any stranger can bring that about.
   */
  verdictOn(socket: TLSSocket): Verdict {
    this.#readAuthorities();
    const linked = this.#judge(linkedCertificates(socket, !this.#isCircular));
    const own = linked.shown[0]?.x509.fingerprint256;
    if (own === undefined || linked.refusal === undefined) return linked;
    const remembered = this.#judge(this.#oddChains.get(own) ?? []);
    if (remembered.refusal === undefined) return remembered;
    if (this.#garbageBytes >= MAX_GARBAGE_BYTES) return linked;
    const all = everyCertificate(socket);
    for (const one of all.slice(1)) {
      const bytes = CERTIFICATE_BYTES + BYTES_A_BYTE * one.raw.length;
      this.#garbageBytes += bytes;
      this.#collected.register(one, bytes);
    }
    const whole = this.#judge(all.map(readShown));
    if (whole.refusal === undefined) this.#oddChains.set(own, whole.shown);
    return whole;
  }

  #judge(shown: readonly Certificate[]): Verdict {
    const refusal = chainRefusal(shown, { trusted: this.#trusted, purpose: this.#purpose, nowMs: nodeClock.unixMs() });
    return { shown, refusal: refusal && `tls: failed to verify certificate: ${refusal}` };
  }

  #readAuthorities(): void {
    const { current } = this.#material;
    if (current === this.#known) return;
    this.#trusted = readAuthorities(current.ca ?? defaultAuthorities());
    this.#isCircular = isCircular(this.#trusted);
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
