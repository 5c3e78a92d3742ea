import { secretText } from "../certificates/secret-data.ts";
import { secretKind } from "../kube/kinds.ts";
import { allowedOrigins, originOf } from "../plan/store/disclosures.ts";
import { ANNOTATIONS, LABELS } from "../types/names.ts";
import type { ControllerDependencies } from "./controller-dependencies.ts";

/** A Secret's data in base64, or why it cannot be used. */
export type ExternalSecret =
  | { readonly data: Readonly<Record<string, string>> }
  | { readonly reason: "SecretNotFound" | "SecretNotAllowed"; readonly message: string };

/** Where a Secret is used, and which of its values is sent there. */
export interface ExternalUse {
  readonly endpoints: readonly string[];
  readonly passwordKey?: string | undefined;
}

/**
 * Reads a Secret with the credentials of an external etcd. The Secret must carry an opt-in label. Otherwise, any user
 * who may create an EtcdBackup could have any password in the namespace sent to their own server.
 */
export async function externalSecret(
  { client }: Pick<ControllerDependencies, "client">,
  namespace: string,
  name: string,
  { endpoints, passwordKey = "" }: ExternalUse,
): Promise<ExternalSecret> {
  const secret = await client.find(secretKind, { namespace, name });
  if (!secret) return { reason: "SecretNotFound", message: `the Secret ${name} does not exist in this namespace` };
  const { metadata, data = {} } = secret;
  if (metadata.labels?.[LABELS.externalEtcd] !== "true") {
    const command = `kubectl label secret ${name} -n ${namespace} ${LABELS.externalEtcd}=true`;
    return notAllowed(`the Secret ${name} may not be used for an external etcd: allow it with "${command}"`);
  }
  const unlisted = endpoints.find((url) => allowedOrigins(metadata)?.includes(originOf(url)) === false);
  if (unlisted !== undefined)
    return notAllowed(
      `the Secret ${name} may not be used for ${unlisted}: add that to its annotation ${ANNOTATIONS.sendTo}`,
    );
  // The label on a client certificate allows its use, which never reveals its key.
  if (Object.hasOwn(data, passwordKey) && secretText(data, passwordKey)?.includes("PRIVATE KEY-----"))
    return notAllowed(
      `${passwordKey} in the Secret ${name} is a private key: set passwordKey to the key of a password`,
    );
  return { data };
}

function notAllowed(message: string): ExternalSecret {
  return { reason: "SecretNotAllowed", message };
}
