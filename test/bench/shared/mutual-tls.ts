import type { ClientTls } from "#/test/support/clients/etcd-client.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";

/** Writes a CA and an ECDSA certificate that members and clients share. */
export async function issueCertificate(folder: string): Promise<ClientTls> {
  const ca = await TestCA.make(folder, "bench");
  return { caFile: ca.caFile, ...(await ca.issue("member", ["127.0.0.1", "localhost"])) };
}

/** Returns the driver's flags for a certificate. */
export function driverTlsFlags(tls: ClientTls | undefined): Readonly<Record<string, string>> {
  return tls ? { "ca-file": tls.caFile, "cert-file": tls.certFile, "key-file": tls.keyFile } : {};
}
