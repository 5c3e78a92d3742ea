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
 */
export async function externalSecret(
  { client }: Pick<ControllerDependencies, "client">,
  namespace: string,
  name: string,
): Promise<ExternalSecret> {
  const secret = await client.find(secretKind, { namespace, name });
  if (!secret) return { reason: "SecretNotFound", message: `the Secret ${name} does not exist in this namespace` };
  if (secret.metadata.labels?.[LABELS.externalEtcd] === "true") return { data: secret.data ?? {} };
  const command = `kubectl label secret ${name} -n ${namespace} ${LABELS.externalEtcd}=true`;
  return {
    reason: "SecretNotAllowed",
    message: `the Secret ${name} may not be used for an external etcd: allow it with "${command}"`,
  };
}
