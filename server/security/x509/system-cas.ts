import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { pemCertificates } from "./pem-certificates.ts";

/** The locations of the CA bundle in Linux distributions. The first readable file is used. */
const BUNDLE_FILES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
/** The folders that hold one file per CA. All of them are read. */
const CERTIFICATE_FOLDERS = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

let hasLoadedSystemCAs = false;

/**
 * Makes connections without a CA file trust the system's CAs, as Go programs do, instead of Node's built-in list. If
 * the system has no CAs, Node's list stays.
 */
export function trustSystemCAs(): void {
  if (hasLoadedSystemCAs) return;
  hasLoadedSystemCAs = true;
  const caCertificates = readSystemCAs(process.env);
  if (caCertificates.length > 0) setDefaultCACertificates([...caCertificates, ...getCACertificates("extra")]);
}

/**
 * Reads the CA certificates of the system's trust store, in PEM. SSL_CERT_FILE and SSL_CERT_DIR override its location,
 * as in Go (crypto/x509, loadSystemRoots). Node's `getCACertificates("system")` finds nothing if SSL_CERT_DIR lists
 * several folders, and stops reading a bundle at an invalid certificate.
 */
export function readSystemCAs(environment: Readonly<Record<string, string | undefined>>): readonly string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders } = environment;
  const fromBundle =
    (file ? [file] : BUNDLE_FILES).map(readCertificates).find((certificates) => certificates !== undefined) ?? [];
  const fromFolders = (folders ? folders.split(":") : CERTIFICATE_FOLDERS)
    .flatMap(listFiles)
    .flatMap((path) => readCertificates(path) ?? []);
  return [...new Set([...fromBundle, ...fromFolders])].filter(isParsable);
}

/** Returns the PEM certificates in a file, or undefined if the file is missing or unreadable. */
function readCertificates(path: string): readonly string[] | undefined {
  try {
    return pemCertificates(readFileSync(path, "latin1"));
  } catch {
    return undefined;
  }
}

function listFiles(folder: string): readonly string[] {
  try {
    return readdirSync(folder).map((name) => join(folder, name));
  } catch {
    return [];
  }
}

/** Checks that a certificate can be parsed, so that one invalid certificate does not make all others unusable. */
function isParsable(certificate: string): boolean {
  try {
    return new X509Certificate(certificate).subject !== undefined;
  } catch {
    return false;
  }
}
