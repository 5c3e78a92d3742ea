import { ExplainedError } from "../../lib/base/explained-error.ts";
import { constants, createPrivateKey, X509Certificate, type KeyObject } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, getCiphers, type SecureContext, type SecureContextOptions } from "node:tls";
import type { Logger } from "../../lib/ports/logger.ts";
import { pemCertificates } from "../x509/pem-certificates.ts";
import { buildSecureContext } from "./secure-context.ts";
import { controlTickets } from "./session-tickets.ts";

/** The default minimum TLS version, as in etcd. */
const MIN_VERSION = "TLSv1.2";

/** These suites are always offered for TLS 1.3. As in Go, they are not configurable. */
const TLS_1_3_CIPHERS = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];

/**
 * Go's default suites for TLS 1.2 (crypto/tls, defaultCipherSuites), which all have forward secrecy. Node's default
 * list also includes suites with static RSA key exchange.
 */
const TLS_1_2_CIPHERS = [
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE-ECDSA-AES256-GCM-SHA384",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "ECDHE-ECDSA-CHACHA20-POLY1305",
  "ECDHE-RSA-CHACHA20-POLY1305",
  "ECDHE-ECDSA-AES128-SHA",
  "ECDHE-RSA-AES128-SHA",
  "ECDHE-ECDSA-AES256-SHA",
  "ECDHE-RSA-AES256-SHA",
];

/** Go accepts RSA keys of 1024 bits or more. OpenSSL's default security level, 2, requires 2048 bits. */
const GO_SECURITY_LEVEL = "@SECLEVEL=1";

/** The remote side is verified only in the first handshake, and could present any certificate in a second one. */
const NO_RENEGOTIATION = constants.SSL_OP_NO_RENEGOTIATION;

/** Without an ID, OpenSSL fails the handshake of a client that offers a ticket to a port that asks for certificates. */
const TICKET_OPTIONS = { secureOptions: NO_RENEGOTIATION, sessionIdContext: "kvorum" } as const;

/** The allowed TLS versions and cipher suites. */
export interface TlsProtocol {
  readonly minVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
  readonly maxVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
  /** Cipher suites by their OpenSSL names. If empty or absent, Go's defaults are used. */
  readonly ciphers?: readonly string[] | undefined;
}

/** Thrown if a TLS file is missing, unreadable or invalid. The message includes its path. */
export class TlsFileError extends ExplainedError {
  override readonly name = "TlsFileError";
  readonly path: string;

  constructor(path: string, problem: string, cause?: unknown) {
    super(`${problem} (${path})`, { cause });
    this.path = path;
  }
}

export interface MaterialFiles {
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  readonly caFile: string | undefined;
  readonly protocol: TlsProtocol;
}

/** The contents of a port's TLS files (certificate, key and CAs), as options for Node's TLS. */
export interface TlsMaterial extends SecureContextOptions {
  /**
   * The trusted CAs in PEM, or undefined to use the system's CAs. OpenSSL advertises them to clients as acceptable
   * issuers, but `CertificateVerifier` decides whether a certificate is valid.
   */
  readonly ca?: string[];
}

/** Holds a port's TLS material, and builds OpenSSL's contexts for it once. */
export class HeldTlsMaterial {
  #current: TlsMaterial;
  #context: SecureContext | undefined;
  #contextWithTickets: SecureContext | undefined;

  constructor(material: TlsMaterial) {
    this.#current = material;
  }

  /** The contents. This is the same object until they are replaced. */
  get current(): TlsMaterial {
    return this.#current;
  }

  replace(material: TlsMaterial): void {
    this.#current = material;
    this.#context = this.#contextWithTickets = undefined;
  }

  /** Returns the contents for a new connection. */
  fresh(): TlsMaterial {
    return this.#current;
  }

  /** Returns the context for a new connection. Only one with tickets can resume a session. */
  freshContext({ hasTickets = false }: { readonly hasTickets?: boolean } = {}): SecureContext {
    const material = this.fresh();
    if (!hasTickets) return (this.#context ??= buildSecureContext(material));
    return (this.#contextWithTickets ??= controlTickets(buildSecureContext({ ...material, ...TICKET_OPTIONS })));
  }
}

/**
 * Loads and validates a port's TLS files, and reloads them when they change. If the new files are unusable, it keeps
 * the last good contents.
 */
export class ReloadingTlsMaterial extends HeldTlsMaterial {
  readonly #files: MaterialFiles;
  readonly #logger: Logger;
  #fingerprint: string;

  constructor(files: MaterialFiles, logger: Logger) {
    // The fingerprint comes first, so that a change during the read is noticed.
    const fingerprint = fingerprintFiles(files);
    super(readMaterial(files));
    this.#files = files;
    this.#logger = logger;
    this.#fingerprint = fingerprint;
  }

  override fresh(): TlsMaterial {
    const fingerprint = fingerprintFiles(this.#files);
    if (fingerprint === this.#fingerprint) return this.current;
    this.#fingerprint = fingerprint;
    try {
      this.replace(readMaterial(this.#files));
    } catch (error) {
      this.#logger.warn("failed to reload certificate files", { error: (error as Error).message });
    }
    return this.current;
  }
}

/**
 * Returns a string that changes whenever one of the files changes, including when a symbolic link gets a new target.
 */
function fingerprintFiles({ certFile, keyFile, caFile }: MaterialFiles): string {
  return [certFile, keyFile, caFile]
    .map((path) => {
      try {
        const stat = path === undefined ? undefined : statSync(path);
        return stat ? `${String(stat.ino)}:${String(stat.size)}:${String(stat.ctimeMs)}` : "";
      } catch {
        // Reading the file will report the error.
        return "";
      }
    })
    .join(" ");
}

function readMaterial({ certFile, keyFile, caFile, protocol }: MaterialFiles): TlsMaterial {
  const pair = certFile === undefined && keyFile === undefined ? {} : readKeyPair(certFile, keyFile);
  return { ...protocolOptions(protocol), ...pair, ...(caFile !== undefined && { ca: readCAFile(caFile) }) };
}

/**
 * Converts the protocol settings to Node's options. Ciphers that this OpenSSL build lacks are omitted, and no others
 * are offered in their place. The TLS 1.3 suites are always included.
 */
function protocolOptions({
  minVersion = MIN_VERSION,
  maxVersion,
  ciphers = [],
}: TlsProtocol): Omit<SecureContextOptions, "ca"> {
  const supported = new Set(getCiphers());
  const offered = (ciphers.length > 0 ? ciphers : TLS_1_2_CIPHERS).filter((name) => supported.has(name.toLowerCase()));
  return {
    minVersion,
    secureOptions: NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET,
    ...(maxVersion !== undefined && { maxVersion }),
    ciphers: [...new Set([...TLS_1_3_CIPHERS, ...offered, GO_SECURITY_LEVEL])].join(":"),
  };
}

function readKeyPair(certFile: string | undefined, keyFile: string | undefined): Omit<SecureContextOptions, "ca"> {
  if (certFile === undefined || keyFile === undefined)
    throw new TlsFileError(certFile ?? keyFile ?? "", "a certificate and its key must be given together");
  const cert = readFile(certFile, "certificate");
  const key = readFile(keyFile, "key");
  const certificate = parseCertificate(cert, certFile);
  if (!certificate.checkPrivateKey(parseKey(key, keyFile)))
    throw new TlsFileError(keyFile, `the key does not match the certificate in ${certFile}`);
  // A buffer would reach an I/O thread as a plain array.
  const pair = { cert: cert.toString(), key: key.toString() };
  try {
    createSecureContext({ ...protocolOptions({}), ...pair });
  } catch (error) {
    throw new TlsFileError(certFile, `the certificates cannot be used: ${(error as Error).message}`, error);
  }
  return pair;
}

/** Reads a CA file and parses each certificate separately, because OpenSSL would silently skip invalid ones. */
function readCAFile(path: string): string[] {
  const blocks = pemCertificates(readFile(path, "CA").toString("latin1"));
  if (blocks.length === 0) throw new TlsFileError(path, "the CA file contains no PEM certificate");
  for (const block of blocks) parseCertificate(Buffer.from(block), path);
  return blocks;
}

function readFile(path: string, fileKind: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new TlsFileError(path, `cannot read the ${fileKind} file: ${(error as Error).message}`, error);
  }
}

function parseCertificate(pem: Buffer, path: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch (error) {
    throw new TlsFileError(path, "the file contains no PEM certificate", error);
  }
}

function parseKey(pem: Buffer, path: string): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch (error) {
    throw new TlsFileError(path, "the file contains no unencrypted PEM private key", error);
  }
}
