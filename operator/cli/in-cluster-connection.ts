import { readFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { ConnectionError, type Connection, type Credentials } from "../kube/connection.ts";

/** The directory in which the kubelet mounts the files of a pod's service account. */
const SERVICE_ACCOUNT_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount";
/**
 * How often to reload the credentials. The kubelet renews the token long before it expires, and client-go uses the same
 * interval.
 */
const RELOAD_INTERVAL_MS = 60_000;

/** Returns a connection that uses the pod's service account, or undefined if this process is not in a pod. */
export async function inClusterConnection(
  environment: Readonly<Record<string, string | undefined>>,
  folder = SERVICE_ACCOUNT_FOLDER,
): Promise<Connection | undefined> {
  const host = environment["KUBERNETES_SERVICE_HOST"] ?? "";
  const port = environment["KUBERNETES_SERVICE_PORT"] ?? "";
  if (host === "" || port === "") return undefined;
  return {
    server: `https://${isIPv6(host) ? `[${host}]` : host}:${port}`,
    namespace: (await readServiceAccountFile(folder, "namespace")).trim(),
    ...cacheCredentials(() => readCredentials(folder)),
  };
}

/**
 * Returns the namespace of this process's pod, regardless of how it connects to the API server. Returns undefined
 * outside a pod.
 */
export async function podNamespace(folder = SERVICE_ACCOUNT_FOLDER): Promise<string | undefined> {
  return readFile(join(folder, "namespace"), "utf8").then(
    (text) => text.trim(),
    () => undefined,
  );
}

async function readCredentials(folder: string): Promise<Credentials> {
  const [token, ca] = await Promise.all([
    readServiceAccountFile(folder, "token"),
    readServiceAccountFile(folder, "ca.crt"),
  ]);
  return { headers: { Authorization: `Bearer ${token.trim()}` }, tls: { ca } };
}

/**
 * Caches the credentials for `RELOAD_INTERVAL_MS`, or until the API server refuses them, as client-go does. If a reload
 * fails, the previous credentials stay in use.
 */
function cacheCredentials(load: () => Promise<Credentials>): Omit<Connection, "server" | "namespace"> {
  let cached: { readonly credentials: Promise<Credentials>; readonly loadedAtMs: number } | undefined;
  const getCredentials = async (): Promise<Credentials> => {
    const nowMs = performance.now();
    if (cached && nowMs - cached.loadedAtMs < RELOAD_INTERVAL_MS) return cached.credentials;
    const previous = cached?.credentials;
    const credentials = load().catch((error: unknown) => {
      if (previous) return previous;
      cached = undefined;
      throw error;
    });
    cached = { credentials, loadedAtMs: nowMs };
    return credentials;
  };
  const onUnauthorized = (): void => {
    cached &&= { ...cached, loadedAtMs: -Infinity };
  };
  return { credentials: getCredentials, onUnauthorized };
}

async function readServiceAccountFile(folder: string, file: string): Promise<string> {
  const path = join(folder, file);
  try {
    return await readFile(path, "utf8");
  } catch (cause) {
    throw new ConnectionError(
      `${path} cannot be read: enable automountServiceAccountToken for the pod, or use --kubeconfig`,
      { cause },
    );
  }
}
