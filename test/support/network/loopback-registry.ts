import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashSync } from "bcryptjs";
import { debianFiles } from "#/tools/programs/debian-files.ts";
import { waitUntil } from "../time/wait-until.ts";
import type { CertificateFiles } from "../tls/certificates.ts";

/** The settings of an OCI registry. Registries with the same `storage` serve the same content. */
export interface RegistryOptions {
  readonly address: string;
  readonly storage: string;
  readonly tls?: CertificateFiles | undefined;
  readonly login?: { readonly user: string; readonly password: string };
  /** A prefix for the registry's command, which selects its network namespace. */
  readonly wrapper?: readonly string[];
}

/** A wrapper that creates a network namespace with nothing but loopback. */
export const ONLY_LOOPBACK = ["unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh"] as const;

/** Returns a wrapper that enters the network namespace of a process. */
export function inNetworkOf(pid: number): readonly string[] {
  return ["nsenter", `--target=${String(pid)}`, "--net", "--"];
}

/** Runs Debian's docker-registry until the result is disposed of. */
export async function startRegistry(options: RegistryOptions): Promise<AsyncDisposable & { readonly pid: number }> {
  const { address, storage, tls, login, wrapper = [] } = options;
  const [configFile, passwordFile] = [join(storage, "config.yml"), join(storage, "htpasswd")];
  if (login) writeFileSync(passwordFile, `${login.user}:${hashSync(login.password, 4)}\n`);
  const config = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: storage } },
    http: { addr: address, ...(tls && { tls: { certificate: tls.certFile, key: tls.keyFile } }) },
    ...(login && { auth: { htpasswd: { realm: "test", path: passwordFile } } }),
  };
  writeFileSync(configFile, JSON.stringify(config));
  const [program, ...args] = [...wrapper, debianFiles(["docker-registry"], "usr/bin/docker-registry")];
  const registry = spawn(program, [...args, "serve", configFile], { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(registry, "exit");
  let log = "";
  registry.stderr.on("data", (data) => (log += String(data)));
  await waitUntil(
    "the registry listens",
    () => log.includes("listening on") || registry.exitCode !== null || undefined,
  );
  if (registry.exitCode !== null) throw new Error(`the registry exited:\n${log}`);
  return { pid: registry.pid!, [Symbol.asyncDispose]: async () => void (registry.kill() && (await exited)) };
}
