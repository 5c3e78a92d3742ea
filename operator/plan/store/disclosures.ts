import { ANNOTATIONS, FIELD_MANAGER, LABELS } from "../../types/names.ts";
import type { ObjectMeta } from "../../types/object-meta.ts";
import type { EtcdBackupStore, EtcdBackupStoreSpec } from "../../types/store/etcd-backup-store.ts";
import type { Disclosure } from "../../types/store/store-status.ts";

/** The Blob services of Azure's clouds. The owner of an account cannot see the tokens that they get. */
const AZURE_ORIGIN = /^https:\/\/[a-z0-9-]+\.blob\.core\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)$/;

/** The Secret or the ServiceAccount of a disclosure. */
export interface ObservedCredential {
  /** Undefined if the object does not exist. */
  readonly metadata: Pick<ObjectMeta, "labels" | "annotations"> | undefined;
  /** Whether an EtcdUser has, or will get, a Secret of this name. */
  readonly belongsToUser: boolean;
}

/**
 * Lists the credentials that a store's Jobs hand to a server of the spec's choice. Access keys and account keys only
 * sign requests, and an encryption key stays in the pod.
 */
export function disclosures({ s3, azure }: EtcdBackupStoreSpec): readonly Disclosure[] {
  const { proxy, caCertificateRef, serviceAccountName } = s3 ?? azure ?? {};
  const isAzure = AZURE_ORIGIN.test(originOf(azure?.endpoint ?? ""));
  // A proxy whose CA the Job trusts can read the requests to the cloud's token service.
  const tokenUrls = [s3?.stsEndpoint, isAzure ? undefined : azure?.endpoint, caCertificateRef && proxy?.url];
  const disclose = (kind: Disclosure["kind"], name?: string, url?: string): readonly Disclosure[] =>
    name === undefined || url === undefined ? [] : [{ kind, name, origin: originOf(url) }];
  return [
    ...disclose("Secret", proxy?.credentialsSecretRef?.name, proxy?.url),
    ...tokenUrls.flatMap((url) => disclose("ServiceAccount", serviceAccountName, url)),
  ];
}

/** Checks whether a list has this disclosure. */
export function includesDisclosure(list: readonly Disclosure[], { kind, name, origin }: Disclosure): boolean {
  return list.some((entry) => entry.kind === kind && entry.name === name && entry.origin === origin);
}

/**
 * Explains why a store's Jobs may not make a disclosure. The annotation of the credential's object decides, because
 * the right to write a store is no right to use every credential in the namespace. Without the annotation, a
 * disclosure in `presumed` is allowed, unless the Secret is one that the operator issues.
 */
export function disclosureProblem(
  { metadata: store }: EtcdBackupStore,
  disclosure: Disclosure,
  { metadata, belongsToUser }: ObservedCredential,
  presumed: readonly Disclosure[],
): string | undefined {
  const { kind, name, origin } = disclosure;
  const allowed = allowedOrigins(metadata);
  const isIssued = kind === "Secret" && (belongsToUser || metadata?.labels?.[LABELS.managedBy] === FIELD_MANAGER);
  if (allowed ? allowed.includes(origin) : !isIssued && includesDisclosure(presumed, disclosure)) return undefined;
  const credential = kind === "Secret" ? "password" : "token";
  const cause = `EtcdBackupStore ${store.name} may not send the ${credential} of the ${kind} ${name} to ${origin}`;
  if (isIssued) return `${cause}, because the operator issues that Secret: give the proxy a Secret of its own`;
  const value = [...(allowed ?? []).filter((entry) => entry !== ""), origin].join(",");
  const command = `kubectl annotate --overwrite ${kind.toLowerCase()} ${name} -n ${store.namespace} ${ANNOTATIONS.sendTo}=${value}`;
  return `${cause}: if you trust that server, ${metadata ? "" : `create the ${kind} and `}run "${command}"`;
}

/** Returns the origins that a credential's annotation lists, or undefined if it has none. */
export function allowedOrigins(metadata: ObservedCredential["metadata"]): readonly string[] | undefined {
  return metadata?.annotations?.[ANNOTATIONS.sendTo]?.split(",").map((url) => originOf(url.trim()));
}

/** A URL that the API server accepts and Node does not has no origin, and no Job can call it. */
export function originOf(url: string): string {
  return URL.parse(url)?.origin ?? "";
}
