import { timestamp } from "../../types/condition.ts";
import type { EtcdBackupStore, EtcdBackupStoreSpec } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackupStoreStatus } from "../../types/store/store-status.ts";
import { disclosures, includesDisclosure } from "./disclosures.ts";

/** Computes a store's status. A store that is older than `checksSinceMs` keeps the disclosures that it first shows. */
export function storeStatus(
  { metadata, spec, status }: EtcdBackupStore,
  checksSinceMs: number,
  nowMs: number,
): EtcdBackupStoreStatus {
  const [from, destination] = [status?.destination, describeDestination(spec)];
  const isFromEarlierRelease = from === undefined && Date.parse(metadata.creationTimestamp ?? "") < checksSinceMs;
  const kept = disclosures(spec).filter(
    (disclosure) => isFromEarlierRelease || includesDisclosure(status?.keptDisclosures ?? [], disclosure),
  );
  const lastChange = from === undefined || from === destination ? status?.lastChange : { time: timestamp(nowMs), from };
  return { destination, ...(lastChange && { lastChange }), ...(kept.length > 0 && { keptDisclosures: kept }) };
}

/**
 * Describes everything that decides who can read a store's backups. Statuses keep this text, so after a change of its
 * wording, every store would report a new destination.
 */
export function describeDestination(spec: EtcdBackupStoreSpec): string {
  const { proxy, caCertificateRef: ca } = spec.s3 ?? spec.azure ?? {};
  return [
    describeLocation(spec),
    ...(proxy ? [`through ${proxy.url}`] : []),
    ...(ca ? [`trusting the ${ca.kind} ${ca.name}`] : []),
    spec.encryption ? `encrypted with the Secret ${spec.encryption.keySecretRef.name}` : "unencrypted",
  ].join(", ");
}

function describeLocation({ s3, azure, persistentVolumeClaim: volume }: EtcdBackupStoreSpec): string {
  if (s3) return `s3://${s3.bucket}/${s3.prefix} at ${s3.endpoint ?? `AWS ${s3.region}`}`;
  if (azure) return `az://${azure.container}/${azure.prefix} of ${azure.account} at ${azure.endpoint ?? "Azure"}`;
  return `/${volume?.path ?? ""} on the PVC ${volume?.claimName ?? ""}`;
}
