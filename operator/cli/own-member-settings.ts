import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { TLS_FOLDER } from "../resources/tls/tls-mode.ts";
import { hostUrl, peerHostSuffix, PORTS } from "../types/names.ts";

/**
 * Returns the environment variables with which etcdctl reaches the member in its own pod over TLS. The result is empty
 * outside a member's pod with TLS.
 */
export function ownMemberSettings(
  { POD_NAME: pod, POD_NAMESPACE: namespace }: Readonly<Record<string, string | undefined>>,
  tlsFolder = TLS_FOLDER,
): Record<string, string> {
  if (pod === undefined || namespace === undefined) return {};
  const folder = [join(tlsFolder, pod), tlsFolder].find((candidate) => existsSync(join(candidate, "tls.crt")));
  if (folder === undefined) return {};
  // A user-provided certificate need not name the loopback address.
  const loopback = new X509Certificate(readFileSync(join(folder, "tls.crt"))).checkIP("127.0.0.1");
  const host = loopback ?? `${pod}.${peerHostSuffix({ name: pod.slice(0, pod.lastIndexOf("-")), namespace })}`;
  return {
    ETCDCTL_ENDPOINTS: hostUrl(host, PORTS.client, true),
    ETCDCTL_CACERT: join(folder, "ca.crt"),
    ETCDCTL_CERT: join(folder, "tls.crt"),
    ETCDCTL_KEY: join(folder, "tls.key"),
  };
}
