import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { TLS_FOLDER } from "../resources/tls/tls-mode.ts";
import { hostUrl, peerHostSuffix, PORTS } from "../types/names.ts";

/**
 * Returns the environment variables that connect etcdctl over TLS to the member in the same pod. The result is empty if
 * this process is not in a member's pod, or if that pod has no certificate.
 */
export function ownMemberSettings(
  { POD_NAME: pod, POD_NAMESPACE: namespace }: Readonly<Record<string, string | undefined>>,
  tlsFolder = TLS_FOLDER,
): Record<string, string> {
  if (pod === undefined || namespace === undefined) return {};
  const folder = [join(tlsFolder, pod), tlsFolder].find((candidate) => existsSync(join(candidate, "tls.crt")));
  if (folder === undefined) return {};
  // A user-provided certificate may not include the loopback address. In that case, use the pod's host name.
  const loopback = new X509Certificate(readFileSync(join(folder, "tls.crt"))).checkIP("127.0.0.1");
  const host = loopback ?? `${pod}.${peerHostSuffix({ name: pod.slice(0, pod.lastIndexOf("-")), namespace })}`;
  return {
    ETCDCTL_ENDPOINTS: hostUrl(host, PORTS.client, true),
    ETCDCTL_CACERT: join(folder, "ca.crt"),
    ETCDCTL_CERT: join(folder, "tls.crt"),
    ETCDCTL_KEY: join(folder, "tls.key"),
  };
}
