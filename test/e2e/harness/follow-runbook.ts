import { execFile } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { kubectlPath } from "#/tools/kubernetes/kubectl.ts";
import { kubeconfigPath } from "#/tools/kubernetes/layout.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { RUNBOOK_COMMANDS } from "#/test/support/docs/runbook-pages.ts";
import type { TestCase } from "./test-case.ts";

const COMMAND_TIMEOUT_MS = 120_000;

/** Runs the commands of a runbook section verbatim against the cluster `x`, and returns their output. */
export async function followRunbook(
  test: TestCase,
  link: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const commands = RUNBOOK_COMMANDS.get(link);
  if (commands === undefined) throw new Error(`there are no commands at ${link}`);
  return runCommands(test, commands, variables);
}

/** Runs shell commands from the manual in the scenario's namespace, and returns what they print. */
export async function runCommands(
  test: TestCase,
  commands: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-runbook-"));
  // The wrapper is a script and not a shell function, so that `kill $!` stops a port-forward.
  // kubectl accepts no flag before the name of a plugin.
  const kubectl = `#!/bin/sh
[ "$1" = kvorum ] && shift && exec "${join(repositoryRoot, "dist/bin/kubectl-kvorum")}" --namespace=${test.namespace} "$@"
exec "${kubectlPath}" --namespace=${test.namespace} "$@"
`;
  writeFileSync(join(folder.path, "kubectl"), kubectl, { mode: 0o755 });
  const PATH = `${folder.path}:${releasedEtcdBinaries()}:${process.env["PATH"] ?? ""}`;
  const env = { HOME: folder.path, PATH, KUBECONFIG: kubeconfigPath, NAME: "x", ...variables };
  const { stdout } = await promisify(execFile)("sh", ["-euc", commands], {
    env,
    cwd: folder.path,
    timeout: COMMAND_TIMEOUT_MS,
  });
  return stdout.trim();
}

/** Waits until a condition of the cluster `x` has the given reason. */
export async function waitForReason(test: TestCase, type: string, reason: string): Promise<void> {
  const path = `{.status.conditions[?(@.type=="${type}")].reason}`;
  await test.kubectl("wait", "etcdcluster/x", `--for=jsonpath=${path}=${reason}`, "--timeout=110s");
  test.report(`${type} has the reason ${reason}`);
}
