import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { promisify } from "node:util";

const run = promisify(execFile);
const COMMAND_TIMEOUT_MS = 30_000;
const OUTPUT_LIMIT_BYTES = 16 << 20;
/**
 * Shorter timeouts with more retries. By default npm waits five minutes for one response, which is too long for a
 * build.
 */
const RETRY_SETTINGS = ["fetch-timeout=30000", "fetch-retries=4", "fetch-retry-maxtimeout=10000"] as const;

/** The user's npm settings that an image build inherits. */
export interface NpmSettings {
  readonly cache?: string | null;
  readonly registry?: string | null;
  readonly userconfig?: string | null;
  readonly cafile?: string | null;
}

/** Reads all npm settings with a single call to npm. */
export async function npmSettings(): Promise<NpmSettings> {
  const options = { timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_LIMIT_BYTES };
  return JSON.parse((await run("npm", ["config", "list", "--json"], options)).stdout) as NpmSettings;
}

/**
 * Writes the user's npm registry, credentials and CA certificates to a folder, and returns the build arguments that
 * mount them. They are mounted as build secrets, so no layer contains them.
 */
export function npmSecrets(folder: string, { userconfig, registry, cafile }: NpmSettings): readonly string[] {
  const settings = [readIfExists(userconfig), `registry=${registry ?? ""}`, ...RETRY_SETTINGS];
  const caCertificates = [cafile, process.env["NODE_EXTRA_CA_CERTS"]].map(readIfExists).filter((text) => text !== "");
  if (caCertificates.length === 0) return [writeSecret(folder, "npmrc", settings)];
  // `cafile` replaces Node's built-in CAs, so the file must contain those too.
  return [
    writeSecret(folder, "npmrc", [...settings, "cafile=/run/secrets/ca"]),
    writeSecret(folder, "ca", [...rootCertificates, ...caCertificates]),
  ];
}

function readIfExists(file: string | null | undefined): string {
  return typeof file === "string" && existsSync(file) ? readFileSync(file, "utf8") : "";
}

function writeSecret(folder: string, id: string, lines: readonly string[]): string {
  const file = join(folder, id);
  writeFileSync(file, `${lines.join("\n")}\n`, { mode: 0o600 });
  return `--secret=id=${id},src=${file}`;
}
