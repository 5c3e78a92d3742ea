import type { BackupSource } from "../../plan/backup/backup-source.ts";
import { EXTERNAL_FOLDER } from "../../types/backup/backup-layout.ts";
import type { EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { External } from "../../types/backup/external-schema.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { externalSecret } from "../external-secret.ts";

/**
 * Returns the source of a backup of an external etcd (`spec.external`), or the reason why its Secrets cannot be used.
 * It reads the Secrets only while the backup is pending.
 */
export async function externalSource(
  dependencies: Pick<ControllerDependencies, "client">,
  { metadata, status }: EtcdBackup,
  external: External,
): Promise<BackupSource> {
  const { endpoints, tlsSecretRef, userSecretRef, passwordKey } = external;
  const requiredSecrets = [
    { reference: userSecretRef, anyOf: [passwordKey], field: "passwordKey", sentKey: passwordKey },
    { reference: tlsSecretRef, anyOf: ["ca.crt", "tls.crt"], field: "tlsSecretRef" },
  ];
  for (const { reference, anyOf, field, sentKey } of (status?.phase ?? "Pending") === "Pending"
    ? requiredSecrets
    : []) {
    if (!reference) continue;
    const secret = await externalSecret(dependencies, metadata.namespace, reference.name, {
      endpoints,
      passwordKey: sentKey,
    });
    if (!("data" in secret)) return { kind: "Unavailable", ...secret };
    if (anyOf.some((key) => Object.hasOwn(secret.data, key))) continue;
    const problem = `the Secret ${reference.name} has the keys ${Object.keys(secret.data).join(", ")}, but not ${anyOf.join(" or ")}`;
    return { kind: "Unavailable", reason: "SecretNotFound", message: `${problem}: check spec.external.${field}` };
  }
  return {
    kind: "Ready",
    clusterUid: EXTERNAL_FOLDER,
    clusterId: "",
    member: endpoints.join(", "),
    endpoints,
    allowWithoutQuorum: false,
  };
}
