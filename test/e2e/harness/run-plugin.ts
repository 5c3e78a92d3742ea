import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { kubectlPath } from "#/tools/kubernetes/kubectl.ts";
import { kubeconfigPath } from "#/tools/kubernetes/layout.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

/**
 * Runs the built `kubectl kvorum` plugin in the scenario's namespace, and returns its exit code and output. The PATH
 * starts with `dist/bin` and kubectl's folder, so the plugin may also find an etcdctl there.
 */
export function runPlugin(test, [command, ...args], { input = "", env = {} } = {}) {
  const PATH = [join(repositoryRoot, "dist/bin"), dirname(kubectlPath), process.env["PATH"]].join(":");
  const kubectlArgs = ["kvorum", command, `--kubeconfig=${kubeconfigPath}`, "-n", test.namespace, ...args];
  return new Promise((resolve) => {
    const options = { env: { ...process.env, PATH, ...env }, timeout: 480_000 };
    const child = execFile(kubectlPath, kubectlArgs, options, (error, stdout, stderr) => {
      resolve({
        code: error ? (error.code ?? error.signal) : 0,
        stdout,
        stderr,
        text: `\n${stderr}${stdout}`.trimEnd(),
      });
    });
    child.stdin.end(input);
  });
}

export const etcdctlAsRoot = (test, cluster, ...args) =>
  runPlugin(test, ["etcdctl", cluster, "--as-root", "--", ...args]);

export async function checkPluginSucceeds(test, args, expected, options) {
  const { code, stdout, text } = await runPlugin(test, args, options);
  test.check(code === 0 && expected.test(stdout), `kubectl kvorum ${args.join(" ")}${text}`);
}
