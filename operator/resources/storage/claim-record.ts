import { ANNOTATIONS } from "../../types/names.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import { NO_COMPACTION } from "../../types/cluster-spec/server-schema.ts";
import type { KnownDefaults } from "../../types/cluster/effective-settings.ts";
import type { EtcdRelease } from "../../types/cluster/settings-schema.ts";
import { durationMs } from "../../types/schema/duration.ts";

const STRICTEST_FIRST: readonly TlsMode[] = ["Required", "Optional", "Disabled"];
const NEWEST_FIRST: readonly EtcdRelease[] = ["v3.7", "v3.6"];

/**
 * Keeps Argo CD from deleting a claim. If it tracks objects by the label app.kubernetes.io/instance, it takes a claim
 * for part of the Application with the cluster's name, and finds no manifest for it.
 */
const ARGO_CD_ANNOTATIONS = {
  "argocd.argoproj.io/sync-options": "Prune=false,Delete=false",
  "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
};

/**
 * The settings that the operator records as annotations on a cluster's PersistentVolumeClaims, because the claims
 * outlive every other object.
 */
export interface ClaimRecord {
  /** The defaults of a cluster that adopts the claims. Each is undefined if no claim records it. */
  readonly settings: KnownDefaults;
  readonly caDigest: string | undefined;
  readonly autoGrowSize: string | undefined;
  /** Whether the members belong to a standby, so that their adoption cannot make a second primary. */
  readonly isStandby?: boolean;
  /** The names of the in-place restores that have completed on the data. */
  readonly restores: readonly string[];
}

/** The part of a claim that holds the record. */
export interface AnnotatedClaim {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
}

/** A merge patch that brings a claim's record up to date. */
export interface RecordPatch {
  readonly metadata: { readonly annotations: Readonly<Record<string, string>> };
}

/**
 * Merges the records of several claims. If they disagree, the strictest setting and the newest release take precedence.
 */
export function readRecord(claims: readonly AnnotatedClaim[]): ClaimRecord {
  const annotationValues = (key: string): readonly string[] =>
    claims.flatMap((claim) => claim.metadata.annotations?.[key] ?? []);
  const preferred = <Value extends string>(key: string, order: readonly Value[]): Value | undefined =>
    order.find((value) => annotationValues(key).includes(value));
  const flag = (key: string): boolean | undefined =>
    annotationValues(key).length === 0 ? undefined : annotationValues(key).some((value) => value !== "false");
  return {
    settings: {
      compatibility: preferred(ANNOTATIONS.compatibility, NEWEST_FIRST),
      retention:
        preferred(ANNOTATIONS.retention, [NO_COMPACTION]) ?? annotationValues(ANNOTATIONS.retention).find(isRetention),
      hasRequests: flag(ANNOTATIONS.defaultRequests),
      tlsMode: preferred(ANNOTATIONS.tlsMode, STRICTEST_FIRST),
      networkPolicy: flag(ANNOTATIONS.restricted),
      defragment: preferred(ANNOTATIONS.defragment, ["Disabled", "Automatic"]),
    },
    caDigest: annotationValues(ANNOTATIONS.authorityDigest)[0],
    autoGrowSize: annotationValues(ANNOTATIONS.autoGrowSize)[0],
    restores: annotationValues(ANNOTATIONS.completedRestores).flatMap((names) => names.split(",")),
  };
}

function isRetention(text: string): boolean {
  return /^\d+$/.test(text) || durationMs(text) !== undefined;
}

/** Returns the patch that writes the record to a claim, or undefined if the claim is up to date. */
export function recordPatch(
  { settings, caDigest, autoGrowSize, restores, isStandby = false }: ClaimRecord,
  { metadata }: AnnotatedClaim,
): RecordPatch | undefined {
  const values = Object.entries({
    [ANNOTATIONS.compatibility]: settings.compatibility,
    [ANNOTATIONS.retention]: settings.retention,
    [ANNOTATIONS.defaultRequests]: settings.hasRequests,
    [ANNOTATIONS.tlsMode]: settings.tlsMode,
    [ANNOTATIONS.restricted]: settings.networkPolicy,
    [ANNOTATIONS.defragment]: settings.defragment,
    [ANNOTATIONS.authorityDigest]: caDigest,
    [ANNOTATIONS.autoGrowSize]: autoGrowSize,
  });
  const annotations: Readonly<Record<string, string>> = {
    // A value that the claim already has is the user's, for example from spec.inheritedMetadata.
    ...Object.fromEntries(Object.entries(ARGO_CD_ANNOTATIONS).filter(([key]) => !metadata.annotations?.[key])),
    ...Object.fromEntries(values.flatMap(([key, value]) => (value === undefined ? [] : [[key, String(value)]]))),
    ...(isStandby !== isStandbyClaim({ metadata }) && { [ANNOTATIONS.standby]: String(isStandby) }),
    ...(restores.length > 0 && { [ANNOTATIONS.completedRestores]: [...new Set(restores)].toSorted().join(",") }),
  };
  const isUpToDate = Object.entries(annotations).every(([key, value]) => metadata.annotations?.[key] === value);
  return isUpToDate ? undefined : { metadata: { annotations } };
}

/** Checks whether a claim holds the data of a standby's member. */
export function isStandbyClaim({ metadata }: AnnotatedClaim): boolean {
  return metadata.annotations?.[ANNOTATIONS.standby] === "true";
}

/** Checks whether a claim may hold the last copy of a write, so that only a person deletes it. */
export function isKeptClaim({ metadata }: AnnotatedClaim): boolean {
  return metadata.annotations?.[ANNOTATIONS.keptCopy] === "true";
}
