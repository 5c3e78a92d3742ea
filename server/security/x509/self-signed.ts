import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { writeDurableFile } from "../../storage/disk/durable-file.ts";
import { nodeDisk, readableFilesDisk } from "../../storage/disk/node-disk.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { issueCertificate, type IssuedCertificate } from "./issue-certificate.ts";

const YEAR_MS = 365 * 24 * 60 * 60 * 1000;

export interface SelfSignedOptions {
  /** The folder for the files, as in etcd: `<data-dir>/fixtures/client` or `<data-dir>/fixtures/peer`. */
  readonly folder: string;
  /** Addresses and names that the certificate is for: the hosts of the listen URLs. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A certificate and its key on disk. */
export interface SelfSignedFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * Returns the certificate for --auto-tls and --peer-auto-tls, and generates a self-signed one if none exists. Clients
 * cannot verify it, so it protects against eavesdropping but not against impersonation.
 */
export async function ensureSelfSignedCertificate(options: SelfSignedOptions): Promise<SelfSignedFiles> {
  const { folder, logger } = options;
  const certFile = join(folder, "cert.pem");
  const keyFile = join(folder, "key.pem");
  if (existsSync(certFile) && existsSync(keyFile)) return { certFile, keyFile };
  const { certificate, key } = await generate(options);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  // Write the key first. A crash in between leaves a key without a certificate, and the next start regenerates both.
  await writeDurableFile(nodeDisk, keyFile, key);
  await writeDurableFile(readableFilesDisk, certFile, certificate);
  logger.info("created cert file", { path: certFile });
  logger.info("created key file", { path: keyFile });
  return { certFile, keyFile };
}

async function generate({ hosts, validityYears, clock, logger }: SelfSignedOptions): Promise<IssuedCertificate> {
  if (!(validityYears > 0)) throw new Error("selfSignedCertValidity is invalid, it should be greater than 0");
  const notBefore = new Date(clock.unixMs());
  const notAfter = new Date(clock.unixMs() + validityYears * YEAR_MS);
  logger.warn("automatically generate certificates", {
    "certificate-validity-bound-not-after": notAfter.toISOString(),
  });
  const nonEmptyHosts = hosts.filter((host) => host !== "");
  return issueCertificate({ subject: "O=etcd", hosts: nonEmptyHosts, isCA: true, notBefore, notAfter });
}
