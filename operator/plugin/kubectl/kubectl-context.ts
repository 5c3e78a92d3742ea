import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { UnknownContextError } from "../../kube/connection.ts";
import { PluginError } from "../plugin-error.ts";
import { kubectlFlags, type ConnectionFlags } from "./kubectl-flags.ts";

const SERVICE_ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount";
const MAX_KUBECONFIG_BYTES = 64 * 2 ** 20;

/** The name, server and namespace of the selected kubeconfig context. */
export interface KubectlContext {
  readonly name: string | undefined;
  readonly server: string | undefined;
  readonly namespace: string | undefined;
}

/** The output of `kubectl config view`, which has null in place of an empty list. */
interface Kubeconfig {
  readonly "current-context"?: string;
  readonly contexts?: readonly { name: string; context: { cluster?: string; namespace?: string } }[] | null;
  readonly clusters?: readonly { name: string; cluster: { server?: string } }[] | null;
}

/**
 * Returns the selected context, using kubectl to find and merge the kubeconfig files. Returns undefined if kubectl is
 * not on the PATH.
 */
export async function kubectlContext(flags: ConnectionFlags): Promise<KubectlContext | undefined> {
  const config = await viewConfig(flags);
  if (!config) return undefined;
  const name = flags.context || config["current-context"];
  const contexts = config.contexts ?? [];
  const context = contexts.find((entry) => entry.name === name)?.context;
  if (name && !context) {
    const contextNames = contexts.map((entry) => entry.name).join(", ");
    throw new UnknownContextError(`the kubeconfig has no context "${name}" (contexts: ${contextNames || "none"})`);
  }
  return {
    name,
    server: config.clusters?.find((entry) => entry.name === context?.cluster)?.cluster.server,
    namespace: context?.namespace || podNamespace(process.env, SERVICE_ACCOUNT_FOLDER),
  };
}

/**
 * Returns the pod's namespace if the plugin runs in a pod with a service account. kubectl uses that namespace unless
 * the context names one.
 */
export function podNamespace(environment: NodeJS.ProcessEnv, serviceAccount: string): string | undefined {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, POD_NAMESPACE: namespace } = environment;
  if (!host || !port || !existsSync(join(serviceAccount, "token"))) return undefined;
  const file = join(serviceAccount, "namespace");
  return namespace || (existsSync(file) ? readFileSync(file, "utf8").trim() : undefined);
}

/**
 * Runs `kubectl config view`. It omits `--minify`, because that flag rejects a context whose user is not defined, even
 * though kubectl can connect with such a context.
 */
async function viewConfig(flags: ConnectionFlags): Promise<Kubeconfig | undefined> {
  const args = ["config", "view", "--output=json", ...kubectlFlags({ ...flags, context: "" })];
  try {
    const { stdout } = await promisify(execFile)("kubectl", args, { maxBuffer: MAX_KUBECONFIG_BYTES });
    return JSON.parse(stdout) as Kubeconfig;
  } catch (error) {
    const { code, stderr, message } = error as NodeJS.ErrnoException & { readonly stderr?: string };
    if (code === "ENOENT") return undefined;
    const cause = (stderr?.trim() || message).replace(/^error: /, "");
    throw new PluginError(`kubectl cannot read the kubeconfig: ${cause}. Check --kubeconfig and KUBECONFIG`);
  }
}
