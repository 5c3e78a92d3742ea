import type { Agent, OutgoingHttpHeaders } from "node:http";
import type { RequestOptions } from "node:https";
import { delimiter } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { ConnectionError, UnknownContextError, type Connection, type Credentials } from "./connection.ts";

/**
 * Load options that skip incomplete entries. kubectl checks only the entries that it uses, so an incomplete context or
 * cluster elsewhere in the file must not cause an error.
 */
const SKIP_INCOMPLETE = { onInvalidEntry: "filter" } as const;

/**
 * Selects a kubeconfig and one of its contexts. Without a file, the kubeconfig is located as kubectl would locate it.
 */
export interface KubeconfigChoice {
  readonly file?: string;
  readonly context?: string;
}

/**
 * Builds a connection from a kubeconfig, as kubectl does. The client library handles tokens, client certificates, exec
 * plugins and OIDC.
 *
 * Import this module only when it is needed. The library loads the models of all kinds, which take 90 MB of memory. An
 * operator that runs in a pod does not need them.
 */
export function kubeconfigConnection(choice: KubeconfigChoice): Connection {
  const config = load(choice);
  const cluster = config.getCurrentCluster();
  if (cluster === null) {
    throw new ConnectionError(
      `the kubeconfig has no current context: select one with --context (${describeContexts(config)})`,
    );
  }
  if (cluster.server.startsWith("http:") && !cluster.skipTLSVerify) {
    throw new ConnectionError(
      `${cluster.server} is plain HTTP: to send credentials over it, set insecure-skip-tls-verify in the kubeconfig`,
    );
  }
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace;
  return {
    server: cluster.server,
    namespace,
    credentials: () => loadCredentials(config, cluster.proxyUrl !== undefined),
  };
}

function load({ file, context }: KubeconfigChoice): KubeConfig {
  const config = new KubeConfig();
  try {
    const paths = (process.env["KUBECONFIG"] ?? "").split(delimiter).filter((path) => path !== "");
    if (file !== undefined) config.loadFromFile(file, SKIP_INCOMPLETE);
    else if (paths.length > 0) for (const path of paths) mergeFile(config, path);
    else config.loadFromDefault(SKIP_INCOMPLETE);
  } catch (error) {
    const source = file === undefined ? "the kubeconfig" : `the kubeconfig ${file}`;
    throw new ConnectionError(`${source} cannot be read: ${errorMessage(error)}`, { cause: error });
  }
  if (context !== undefined) {
    if (config.getContextObject(context) === null) {
      throw new UnknownContextError(`the kubeconfig has no context "${context}" (${describeContexts(config)})`);
    }
    config.setCurrentContext(context);
  }
  return config;
}

/**
 * Merges one file into the config. As in kubectl, the first file that defines a name or the current context wins. The
 * library's own merge rejects duplicate names.
 */
function mergeFile(config: KubeConfig, path: string): void {
  const added = new KubeConfig();
  try {
    added.loadFromFile(path, SKIP_INCOMPLETE);
  } catch (error) {
    // kubectl skips a file that does not exist.
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
  config.clusters = [...config.clusters, ...added.clusters];
  config.users = [...config.users, ...added.users];
  config.contexts = [...config.contexts, ...added.contexts];
  config.currentContext ||= added.currentContext;
}

async function loadCredentials(config: KubeConfig, isProxied: boolean): Promise<Credentials> {
  const options: RequestOptions = {};
  await config.applyToHTTPSOptions(options);
  const headers = stringifyHeaders((options.headers ?? {}) as OutgoingHttpHeaders);
  if (typeof options.auth === "string") {
    headers["Authorization"] = `Basic ${Buffer.from(options.auth).toString("base64")}`;
  }
  const { ca, cert, key, servername, rejectUnauthorized } = options;
  return {
    headers,
    tls: {
      ...(ca !== undefined && { ca: ca as Buffer }),
      ...(cert !== undefined && { cert: cert as Buffer }),
      ...(key !== undefined && { key: key as Buffer }),
      ...(servername !== undefined && { servername }),
      ...(rejectUnauthorized !== undefined && { rejectUnauthorized }),
    },
    ...(isProxied && { agent: options.agent as Agent }),
  };
}

function stringifyHeaders(headers: OutgoingHttpHeaders): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]));
}

function describeContexts(config: KubeConfig): string {
  const names = config.getContexts().map(({ name }) => name);
  return names.length === 0 ? "it has no contexts" : `contexts: ${names.join(", ")}`;
}

function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
