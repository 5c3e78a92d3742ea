import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import type { ClientTls } from "../../client/client-tls.ts";
import type { ClientOptions } from "../../client/client.ts";
import { isPlaintextUrl } from "../../client/grpc-target.ts";
import type { UserLogin } from "../../client/login.ts";
import { parseDuration } from "../../process/config/values/duration.ts";
import { CommandError, ExitCode } from "../command-error.ts";
import { DEFAULT_ENDPOINT, parseBooleanFlag, type ConnectionFlags } from "./connection-flags.ts";

/** A client's options, and how long each of its requests may take. */
export interface CommandOptions extends ClientOptions {
  readonly timeoutMs: number;
}

/** The longest delay that Node's timers support, about 24 days. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Builds the client's options from the flags. Reads the TLS files, and prompts for a missing password. */
export async function clientOptions(flags: ConnectionFlags): Promise<CommandOptions> {
  const endpoints = parseEndpoints(flags.endpoints ?? DEFAULT_ENDPOINT);
  const timeoutMs = parseTimeoutMs(flags.commandTimeout ?? "5s");
  const tls = loadTls(flags);
  const plaintext = tls && endpoints.find(isPlaintextUrl);
  if (plaintext !== undefined)
    throw invalidFlagError(
      `--endpoints: ${plaintext} is plaintext, but a TLS flag or its variable is set: use https://, or unset it`,
    );
  const user = await resolveLogin(flags);
  return { endpoints, timeoutMs, ...(tls && { tls }), ...(user && { user }) };
}

function parseEndpoints(list: string): readonly string[] {
  const endpoints = list
    .split(",")
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== "");
  if (endpoints.length === 0) throw invalidFlagError("--endpoints names no endpoint");
  const invalidEndpoint = endpoints.find((endpoint) => !/^(unixs?:.+|(https?:\/\/)?[^\s/]+:\d+\/?)$/.test(endpoint));
  if (invalidEndpoint !== undefined)
    throw invalidFlagError(`--endpoints: "${invalidEndpoint}" is not HOST:PORT, http://HOST:PORT or https://HOST:PORT`);
  return endpoints;
}

function parseTimeoutMs(text: string): number {
  const parsed = parseDuration(text);
  if (parsed.ok && parsed.value > 0) return Math.min(Math.ceil(parsed.value), MAX_TIMEOUT_MS);
  throw invalidFlagError(`--command-timeout takes a positive duration such as 30s, not "${text}"`);
}

function loadTls({
  cacert,
  cert,
  key,
  insecureSkipTlsVerify,
  insecureTransport,
}: ConnectionFlags): ClientTls | undefined {
  // Reject an empty path, so that an unset shell variable in a command does not silently disable TLS.
  for (const [flag, path] of Object.entries({ cacert, cert, key }))
    if (path === "") throw invalidFlagError(`--${flag} is empty: name a file, or leave the flag out`);
  if (!cert !== !key) throw invalidFlagError("a client certificate needs both --cert and --key");
  const isVerified = !parseBooleanFlag("insecure-skip-tls-verify", insecureSkipTlsVerify ?? "false");
  const allowsPlaintext = parseBooleanFlag("insecure-transport", insecureTransport ?? "true");
  if (!cacert && !cert && isVerified && allowsPlaintext) return undefined;
  const ca = cacert ? readPem("cacert", cacert, (pem) => new X509Certificate(pem)).pem : undefined;
  if (!cert || !key) return { isVerified, ...(ca && { ca }) };
  const certificate = readPem("cert", cert, (pem) => new X509Certificate(pem));
  const privateKey = readPem("key", key, createPrivateKey);
  if (!certificate.parsed.checkPrivateKey(privateKey.parsed))
    throw invalidFlagError(`${key} is not the key of ${cert}`);
  return { isVerified, ...(ca && { ca }), cert: certificate.pem, key: privateKey.pem };
}

function readPem<T>(flag: string, path: string, parse: (pem: string) => T): { pem: Buffer; parsed: T } {
  let pem: Buffer;
  try {
    pem = readFileSync(path);
  } catch (error) {
    throw invalidFlagError(`--${flag}: ${(error as Error).message}`);
  }
  try {
    return { pem, parsed: parse(pem.toString()) };
  } catch {
    throw invalidFlagError(
      `--${flag}: ${path} contains no ${flag === "key" ? "unencrypted private key" : "certificate"} in PEM format`,
    );
  }
}

async function resolveLogin({ user, password }: ConnectionFlags): Promise<UserLogin | undefined> {
  if (!user) return undefined;
  if (password) return { name: user, password };
  const colon = user.indexOf(":");
  if (colon >= 0) return { name: user.slice(0, colon), password: user.slice(colon + 1) };
  return { name: user, password: await promptForPassword() };
}

async function promptForPassword(): Promise<string> {
  if (!process.stdin.isTTY) throw invalidFlagError("--user needs a password: use --user NAME:PASSWORD or --password");
  const noEcho = new Writable({ write: (_chunk, _encoding, done) => done() });
  const terminal = createInterface({ input: process.stdin, output: noEcho, terminal: true });
  process.stderr.write("Password: ");
  try {
    return await terminal.question("");
  } catch (error) {
    throw new CommandError("no password was given", ExitCode.error, { cause: error });
  } finally {
    terminal.close();
    process.stderr.write("\n");
  }
}

function invalidFlagError(message: string): CommandError {
  return new CommandError(message, ExitCode.badArguments);
}
