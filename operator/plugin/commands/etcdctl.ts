import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import type { Command } from "commander";
import { withoutOverriddenVariables } from "../../etcd/etcdctl-settings.ts";
import {
  addAccessFlags,
  clientAccess,
  loginAdvice,
  type AccessFlags,
  type Certificate,
} from "../members/client-access.ts";
import { etcdctlPath } from "../members/etcdctl-path.ts";
import { ChildProcessError, PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";

/**
 * The environment variables that etcdctl does not inherit, because the user's values for them refer to another cluster.
 */
const CONNECTION_VARIABLES = /^ETCDCTL_(ENDPOINTS|CACERT|CERT|KEY|INSECURE_.*|DISCOVERY_SRV.*)$/;

/** Registers `kubectl kvorum etcdctl CLUSTER -- ARGS`. */
export function addEtcdctl(program: Command, open: OpenSession): void {
  addAccessFlags(program.command("etcdctl"))
    .description("run etcd's etcdctl against the cluster, through port-forwards")
    .usage("<cluster> [options] -- <args...>")
    .showHelpAfterError(
      "Put etcdctl's arguments after --, as in: kubectl kvorum etcdctl CLUSTER -- endpoint status -w table",
    )
    .argument("<cluster>")
    .argument("<args...>", "etcdctl's arguments")
    .action(async (name: string, args: readonly string[], flags: AccessFlags) => {
      const session = await open();
      const cluster = await session.cluster(name);
      const etcdctl = etcdctlPath();
      using access = await clientAccess(session, cluster, flags);
      // etcdctl takes a snapshot only from a single endpoint.
      const isSnapshot = args.some((arg, index) => arg === "snapshot" && args[index + 1] === "save");
      const settings = {
        ETCDCTL_ENDPOINTS: access.endpoints.slice(0, isSnapshot ? 1 : undefined).join(","),
        ...(access.certificate && writeCertificateFiles(access.certificate)),
        // A user-provided certificate may not include 127.0.0.1, and etcdctl has no flag to verify a different server
        // name. Skipping the verification is safe, because the API server has already authenticated the pod at the
        // other end of the port-forward.
        ...(access.certificate && cluster.spec.tls?.secrets && { ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "true" }),
      };
      const exitCode = await run(etcdctl, args, withoutOverriddenVariables(settings, args));
      if (exitCode === 0) return;
      const advice = loginAdvice(cluster, flags);
      if (advice !== undefined && exitCode < 128) session.printNote(advice);
      throw new ChildProcessError(exitCode);
    });
}

/**
 * Writes the certificate files into a private folder, which is removed when the process exits. Returns the etcdctl
 * environment variables that point to them.
 */
function writeCertificateFiles({ ca, cert, key }: Certificate): Record<string, string> {
  const folder = mkdtempSync(join(tmpdir(), "kubectl-kvorum-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const writePrivateFile = (name: string, content: Buffer): string => {
    writeFileSync(join(folder, name), content, { mode: 0o600 });
    return join(folder, name);
  };
  return {
    ETCDCTL_CACERT: writePrivateFile("ca.crt", ca),
    ETCDCTL_CERT: writePrivateFile("tls.crt", cert),
    ETCDCTL_KEY: writePrivateFile("tls.key", key),
  };
}

async function run(etcdctl: string, args: readonly string[], settings: Record<string, string>): Promise<number> {
  const inherited = Object.entries(process.env).filter(([name]) => !CONNECTION_VARIABLES.test(name));
  const child = spawn(etcdctl, args, { stdio: "inherit", env: { ...Object.fromEntries(inherited), ...settings } });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  const [code, signal] = (await once(child, "exit").catch((error: unknown) => {
    throw new PluginError(`cannot run ${etcdctl}: ${(error as Error).message}`);
  })) as [number | null, NodeJS.Signals];
  return code ?? 128 + constants.signals[signal];
}
