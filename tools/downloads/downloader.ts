import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, lstatSync, readFileSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { fileSha256 } from "./file-sha256.ts";
import type { ReleasedFile } from "./released-file.ts";

const MAX_ATTEMPTS = 3;
const CONNECT_TIMEOUT_SECONDS = 5;
const STALL_LIMIT_SECONDS = 15;
/** A transfer that is slower than this has stalled. */
const MIN_BYTES_PER_SECOND = 20_000;
const TRANSFER_TIMEOUT_SECONDS = 900;
const MAX_FILE_BYTES = 1 << 30;
/**
 * curl's exit codes for an interrupted transfer: HTTP/2 error, partial file, empty reply, send error, receive error and
 * HTTP/2 stream error.
 */
const INTERRUPTED_EXIT_CODES = new Set([16, 18, 52, 55, 56, 92]);
/**
 * curl's exit codes for an unreachable host: unresolved proxy, unresolved host, failed connection, timeout, failed TLS
 * handshake and untrusted certificate.
 */
const UNREACHABLE_EXIT_CODES = new Set([5, 6, 7, 28, 35, 60]);

/** A program could not be downloaded from its release. The caller can fall back to another source. */
export class DownloadError extends Error {}

export interface DownloaderOptions {
  /** The URL of a mirror that serves `https://HOST/PATH` as `MIRROR/HOST/PATH`. */
  readonly mirror?: string | undefined;
  readonly stallLimitSeconds?: number;
}

/**
 * Downloads released programs with curl, which uses the user's proxy and CA settings. Once a host has been unreachable,
 * later downloads from it fail immediately.
 */
export class Downloader {
  readonly #options: DownloaderOptions;
  readonly #unreachableHosts = new Set<string>();

  constructor(options: DownloaderOptions = {}) {
    this.#options = options;
  }

  /**
   * Downloads a program into a scratch folder and returns its path. An archive stays in the folder, so that its other
   * programs need no second download. Nothing is extracted or made executable before its checksum has been verified.
   */
  fetchProgram(file: ReleasedFile, folder: string): string {
    const verifiedPath = join(folder, basename(file.url));
    if (!existsSync(verifiedPath)) this.#fetchVerified(file, verifiedPath);
    const program = file.member === undefined ? verifiedPath : extract(verifiedPath, file.member, folder);
    chmodSync(program, 0o755);
    return program;
  }

  #fetchVerified({ url, checksumUrl }: ReleasedFile, path: string): void {
    this.#fetch(checksumUrl, `${path}.sums`);
    const publishedChecksum = findChecksum(basename(url), readFileSync(`${path}.sums`, "utf8"));
    if (publishedChecksum === undefined) throw new DownloadError(`${checksumUrl} has no checksum of ${basename(url)}`);
    this.#fetch(url, `${path}.part`);
    const actualChecksum = fileSha256(`${path}.part`);
    if (actualChecksum !== publishedChecksum)
      throw new DownloadError(`WRONG CHECKSUM: ${url} has ${actualChecksum}, not ${publishedChecksum}`);
    renameSync(`${path}.part`, path);
  }

  #fetch(url: string, path: string): void {
    const { host } = new URL(url);
    if (this.#unreachableHosts.has(host)) throw new DownloadError(`${host} is out of reach`);
    for (let attempt = 1; ; attempt++) {
      const { status, stdout, stderr, error } = spawnSync("curl", this.#curlArguments(url, path), { encoding: "utf8" });
      if (status === 0) return;
      if (status === null) throw new DownloadError("curl is not installed, or was killed", { cause: error });
      if (UNREACHABLE_EXIT_CODES.has(status)) this.#unreachableHosts.add(host);
      const isTransient = INTERRUPTED_EXIT_CODES.has(status) || Number(stdout) >= 500;
      if (!isTransient || attempt === MAX_ATTEMPTS) throw new DownloadError(`${url}: ${stderr.trim()}`);
    }
  }

  #curlArguments(url: string, path: string): readonly string[] {
    const { mirror, stallLimitSeconds = STALL_LIMIT_SECONDS } = this.#options;
    const source = mirror === undefined ? url : `${mirror.replace(/\/$/, "")}/${url.slice("https://".length)}`;
    const settings = {
      // A checksum is only as trustworthy as the connection that delivered it, so redirects from HTTPS to HTTP are
      // forbidden.
      "proto-redir": source.startsWith("http://") ? "=http,https" : "=https",
      "connect-timeout": CONNECT_TIMEOUT_SECONDS,
      "speed-limit": MIN_BYTES_PER_SECOND,
      "speed-time": stallLimitSeconds,
      "max-time": TRANSFER_TIMEOUT_SECONDS,
      "max-filesize": MAX_FILE_BYTES,
      "write-out": "%{http_code}",
      output: path,
      url: source,
    };
    const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
    return ["--silent", "--show-error", "--fail", "--location", ...flags];
  }
}

function findChecksum(name: string, text: string): string | undefined {
  const rows = text
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/\s+\*?/));
  const [sum] = rows.find(([, file]) => (file === undefined ? rows.length === 1 : basename(file) === name)) ?? [];
  return sum !== undefined && /^[\da-f]{64}$/.test(sum) ? sum : undefined;
}

function extract(archive: string, member: string, folder: string): string {
  const { status } = spawnSync("tar", ["--no-same-owner", "-xzf", archive, "-C", folder, member], { stdio: "ignore" });
  const path = join(folder, member);
  if (status !== 0 || !lstatSync(path).isFile())
    throw new DownloadError(`tar cannot extract the file ${member} from ${basename(archive)}`);
  return path;
}
