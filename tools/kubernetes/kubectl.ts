import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { kubernetesPath } from "./binaries.ts";
import { kubeconfigPath } from "./layout.ts";

const run = promisify(execFile);
const COMMAND_TIMEOUT_MS = 120_000;
const OUTPUT_LIMIT_BYTES = 64 << 20;

/** The path of the kubectl that matches the cluster's version. */
export const kubectlPath = kubernetesPath("kubectl");

/** Runs kubectl as the cluster's administrator and returns its standard output. */
export async function kubectl(...args: readonly string[]): Promise<string> {
  return kubectlWithInput("", ...args);
}

/** Like `kubectl`, but passes text on standard input, for `-f -`. */
export async function kubectlWithInput(input: string, ...args: readonly string[]): Promise<string> {
  const running = run(kubectlPath, [`--kubeconfig=${kubeconfigPath}`, ...args], {
    timeout: COMMAND_TIMEOUT_MS,
    maxBuffer: OUTPUT_LIMIT_BYTES,
  });
  running.child.stdin?.end(input);
  return (await running).stdout;
}
