import { ANNOTATIONS } from "../../types/names.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import type { EtcdRelease } from "../pod/etcd-release.ts";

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
  /** Undefined if no claim has a record. */
  readonly tlsMode: TlsMode | undefined;
  readonly caDigest: string | undefined;
  readonly release: EtcdRelease | undefined;
  /** Whether the members get a NetworkPolicy even if the spec lists no clients. */
  readonly isRestricted: boolean | undefined;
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
  const modes = annotationValues(ANNOTATIONS.tlsMode);
  const [releases, restricted] = [
    annotationValues(ANNOTATIONS.compatibility),
    annotationValues(ANNOTATIONS.restricted),
  ];
  return {
    release: NEWEST_FIRST.find((release) => releases.includes(release)),
    isRestricted: restricted.length === 0 ? undefined : restricted.some((value) => value !== "false"),
    tlsMode: STRICTEST_FIRST.find((mode) => modes.includes(mode)),
    caDigest: annotationValues(ANNOTATIONS.authorityDigest)[0],
    autoGrowSize: annotationValues(ANNOTATIONS.autoGrowSize)[0],
    restores: annotationValues(ANNOTATIONS.completedRestores).flatMap((names) => names.split(",")),
  };
}

/** Returns the patch that writes the record to a claim, or undefined if the claim is up to date. */
export function recordPatch(
  { tlsMode, caDigest, release, isRestricted, autoGrowSize, restores, isStandby = false }: ClaimRecord,
  { metadata }: AnnotatedClaim,
): RecordPatch | undefined {
  const annotations: Readonly<Record<string, string>> = {
    // A value that the claim already has is the user's, for example from spec.inheritedMetadata.
    ...Object.fromEntries(Object.entries(ARGO_CD_ANNOTATIONS).filter(([key]) => !metadata.annotations?.[key])),
    ...(tlsMode !== undefined && { [ANNOTATIONS.tlsMode]: tlsMode }),
    ...(caDigest !== undefined && { [ANNOTATIONS.authorityDigest]: caDigest }),
    ...(release !== undefined && { [ANNOTATIONS.compatibility]: release }),
    ...(isStandby !== isStandbyClaim({ metadata }) && { [ANNOTATIONS.standby]: String(isStandby) }),
    ...(isRestricted !== undefined && { [ANNOTATIONS.restricted]: String(isRestricted) }),
    ...(autoGrowSize !== undefined && { [ANNOTATIONS.autoGrowSize]: autoGrowSize }),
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
