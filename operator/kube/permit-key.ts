import { PERMIT_KEY_SECRET } from "../types/names.ts";
import { secretBytes } from "../types/secret-bytes.ts";
import type { KubeClient } from "./kube-client.ts";
import { isFault } from "./kube-error.ts";
import { secretKind } from "./kinds.ts";
import { withAddedMetadata, type AddedMetadata } from "./added-metadata.ts";

/** The Secret's data key that holds the ed25519 private key, as PEM (PKCS #8). */
export const PERMIT_KEY_FIELD = "ed25519.pem";

/**
 * Returns the key that signs permits, as PEM. A permit is the operator's signed permission for a pod to start a member
 * on its volume.
 *
 * `generate` creates the key when the operator first starts, and operators that start concurrently all get the same
 * key. Members with an empty disk wait for a permit signed with this key, so the key is never replaced and the Secret
 * is immutable.
 */
export async function permitKey(
  client: KubeClient,
  namespace: string,
  generate: () => string,
  added: AddedMetadata = {},
): Promise<string> {
  const key = { namespace, name: PERMIT_KEY_SECRET };
  const secret = (await client.find(secretKind, key)) ?? (await createSecret(client, namespace, generate(), added));
  const pem = secretBytes(secret.data, PERMIT_KEY_FIELD)?.toString() ?? "";
  if (pem !== "") return pem;
  throw new Error(
    `Secret ${namespace}/${PERMIT_KEY_SECRET} has no "${PERMIT_KEY_FIELD}": restore the Secret that the operator created, or delete it to generate a new key, which triggers a rolling restart of every cluster`,
  );
}

async function createSecret(
  client: KubeClient,
  namespace: string,
  pem: string,
  added: AddedMetadata,
): Promise<NonNullable<(typeof secretKind)["objects"]>> {
  const labels = { "app.kubernetes.io/name": "kvorum", "app.kubernetes.io/managed-by": "kvorum-operator" };
  const secret = {
    metadata: withAddedMetadata({ name: PERMIT_KEY_SECRET, namespace, labels }, added),
    type: "Opaque",
    immutable: true,
    data: { [PERMIT_KEY_FIELD]: Buffer.from(pem).toString("base64") },
  };
  try {
    return await client.create(secretKind, secret);
  } catch (error) {
    // Another operator may have created the Secret first, or this request succeeded and its response was lost.
    if (!isFault(error, "AlreadyExists", "Timeout", "Unavailable")) throw error;
    return client.get(secretKind, { namespace, name: PERMIT_KEY_SECRET });
  }
}
