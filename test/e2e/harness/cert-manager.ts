import { spawn } from "node:child_process";
import { join } from "node:path";
import { goBinary, goModuleSource } from "#/tools/programs/go-binaries.ts";
import { kubeconfigPath, kubectl } from "#/tools/kubernetes/cluster.ts";
import { PINS } from "#/tools/pins.ts";

const MODULE = `github.com/cert-manager/cert-manager@v${PINS.certManager.version}`;
const NAME = "cert-manager";

/**
 * Installs cert-manager's CRDs in the test Kubernetes cluster, and runs cert-manager's controllers during `action`. Its
 * webhook is not started.
 */
export async function withCertManager(action: () => Promise<void>): Promise<void> {
  const sources = [join(import.meta.dirname, "cert-manager.go")];
  const binary = goBinary([{ name: NAME, require: [MODULE], sources, builds: [{ name: NAME, path: "." }] }], NAME);
  await kubectl("apply", "--server-side", "-f", join(goModuleSource(MODULE), "deploy/crds"));
  await kubectl("wait", "--for=condition=Established", "crd", "--all");
  const child = spawn(binary, [kubeconfigPath], { stdio: "ignore" });
  try {
    await action();
  } finally {
    child.kill("SIGKILL");
  }
}
