import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueCertificate } from "#/server/security/x509/issue-certificate.ts";
import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { createCompanyCA, type CompanyCA } from "#/test/support/operator/provided-secrets.ts";

/**
 * The subject of each holder's certificate. The members take a common name for a user, so the archiver is root and the
 * proxy has none. Each holder has a folder, which also serves as that of a ServiceAccount.
 */
const SUBJECTS = { member: "CN=member", archiver: "CN=root", proxy: "O=proxy", client: "O=client" } as const;

type Holder = keyof typeof SUBJECTS;

/** Certificates and ServiceAccount tokens in folders. A renewal replaces all files at once, as the kubelet does. */
export class ShortLivedCredentials {
  readonly ca: CompanyCA;
  /** When each generation of the credentials expires. */
  readonly expiriesMs: number[] = [];
  readonly #root: string;

  private constructor(root: string, ca: CompanyCA) {
    this.#root = root;
    this.ca = ca;
  }

  /** Issues the first generation. */
  static async create(folder: string, lifetimeMs: number): Promise<ShortLivedCredentials> {
    const credentials = new ShortLivedCredentials(join(folder, "credentials"), await createCompanyCA("soak"));
    await credentials.renew(lifetimeMs);
    return credentials;
  }

  /** Issues a generation, and returns when it expires. */
  async renew(lifetimeMs: number): Promise<number> {
    // A certificate's times have no milliseconds.
    const expiresMs = Math.ceil((Date.now() + lifetimeMs) / 1000) * 1000;
    const generation = String(this.expiriesMs.length);
    const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(expiresMs) };
    const { root, signer } = this.ca;
    for (const [holder, subject] of Object.entries(SUBJECTS)) {
      const request = { subject, hosts: ["127.0.0.1"], isCA: false, issuer: signer, ...validity };
      const { certificate, key } = await issueCertificate(request);
      const tlsFiles = { "ca.crt": root, "tls.crt": certificate + signer.certificate, "tls.key": key };
      const files = { ...tlsFiles, token: `until-${String(expiresMs)}`, namespace: "operators" };
      const folder = join(this.#root, generation, holder);
      mkdirSync(folder, { recursive: true });
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o600 });
    }
    symlinkSync(generation, join(this.#root, "next"));
    renameSync(join(this.#root, "next"), join(this.#root, "current"));
    this.expiriesMs.push(expiresMs);
    return expiresMs;
  }

  folderOf(holder: Holder): string {
    return join(this.#root, "current", holder);
  }

  tlsOf(holder: Holder): ClientTls {
    const folder = this.folderOf(holder);
    return { caFile: join(folder, "ca.crt"), certFile: join(folder, "tls.crt"), keyFile: join(folder, "tls.key") };
  }
}

/** Checks a token or an access key, which ends with the time of its expiry. */
export function isUnexpired(token: string | undefined): boolean {
  return Date.now() < Number(/until-(\d+)$/.exec(token ?? "")?.[1]);
}
