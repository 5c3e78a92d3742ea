import { secretText } from "../certificates/secret-data.ts";
import { secretKind } from "../kube/kinds.ts";
import { LABELS } from "../types/names.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";

/** A Secret's data in base64, or why it cannot be used. */
export type ExternalSecret =
  | { readonly data: Readonly<Record<string, string>> }
  | { readonly reason: "SecretNotFound" | "SecretNotAllowed"; readonly message: string };

/**
 * Reads a Secret with the credentials of an external etcd. The Secret must carry an opt-in label. Otherwise, any user
 * who may create an EtcdBackup could have any password in the namespace sent to their own server.
 *
 * The label on a client certificate allows its use, and not that `passwordKey` has its private key sent as a password.
 */
export async function externalSecret(
  { client }: Pick<ControllerDependencies, "client">,
  namespace: string,
  name: string,
  passwordKey?: string,
): Promise<ExternalSecret> {
  const secret = await client.find(secretKind, { namespace, name });
  if (!secret) return { reason: "SecretNotFound", message: `the Secret ${name} does not exist in this namespace` };
  const { data = {} } = secret;
  if (secret.metadata.labels?.[LABELS.externalEtcd] === "true") {
    const password = passwordKey !== undefined && Object.hasOwn(data, passwordKey) ? secretText(data, passwordKey) : "";
    if (!password?.includes("PRIVATE KEY-----")) return { data };
    const message = `${passwordKey ?? ""} in the Secret ${name} is a private key: set passwordKey to the key of a password`;
    return { reason: "SecretNotAllowed", message };
  }
  const command = `kubectl label secret ${name} -n ${namespace} ${LABELS.externalEtcd}=true`;
  return {
    reason: "SecretNotAllowed",
    message: `the Secret ${name} may not be used for an external etcd: allow it with "${command}"`,
  };
}
