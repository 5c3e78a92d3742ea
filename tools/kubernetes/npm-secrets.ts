import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { promisify } from "node:util";

const run = promisify(execFile);
const COMMAND_TIMEOUT_MS = 30_000;
const OUTPUT_LIMIT_BYTES = 16 << 20;
/** npm would wait five minutes for one answer, longer than a build may take. */
const RETRY_SETTINGS = ["fetch-timeout=30000", "fetch-retries=4", "fetch-retry-maxtimeout=10000"] as const;

/** What an image build takes over of the user's npm. */
export interface NpmSettings {
  readonly cache?: string | null;
  readonly registry?: string | null;
  readonly userconfig?: string | null;
  readonly cafile?: string | null;
}

/** Asks npm for its settings, all at once. */
export async function npmSettings(): Promise<NpmSettings> {
  const options = { timeout: COMMAND_TIMEOUT_MS, maxBuffer: OUTPUT_LIMIT_BYTES };
  return JSON.parse((await run("npm", ["config", "list", "--json"], options)).stdout) as NpmSettings;
}

/**
 * The user's own registry, credentials and authorities for npm inside an image build, written to a folder, as arguments
 * of the build. They are its secrets: no layer keeps them.
 */
export function npmSecrets(folder: string, { userconfig, registry, cafile }: NpmSettings): readonly string[] {
  const settings = [readIfExists(userconfig), `registry=${registry ?? ""}`, ...RETRY_SETTINGS];
  const caCertificates = [cafile, process.env["NODE_EXTRA_CA_CERTS"]].map(readIfExists).filter((text) => text !== "");
  if (caCertificates.length === 0) return [writeSecret(folder, "npmrc", settings)];
  // npm trusts either these or Node's own: so all of them.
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
