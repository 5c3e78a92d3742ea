import {
  isReservedKey,
  type InheritedMetadata,
  type MetadataMap,
} from "../types/cluster-spec/inherited-metadata-schema.ts";
import { ANNOTATIONS } from "../types/names.ts";
import type { EtcdBackupStore } from "../types/store/etcd-backup-store.ts";
import type { Labels, Volume } from "./kubernetes-objects.ts";
import { templateHash } from "./workload/template-hash.ts";

/** The labels and annotations of an object or a template. */
export interface Entries {
  readonly labels?: Labels | undefined;
  readonly annotations?: Labels | undefined;
}

/**
 * The entries that an object inherits, or undefined if there are none. The annotations include a record of the keys,
 * which later tells them apart from the entries of other tools.
 */
export type Inherited = Readonly<Record<MetadataMap, Labels>> | undefined;

interface InheritanceRecord extends Readonly<Record<MetadataMap, readonly string[]>> {
  /** A hash of the keys and their values. */
  readonly hash: string;
  readonly fromStore?: true;
}

/** The parts of a spec from which a Kubernetes controller or cert-manager creates further objects. */
interface Templates {
  readonly template?: PodEntries;
  readonly volumeClaimTemplates?: readonly { readonly metadata?: Entries }[];
  readonly secretTemplate?: Entries;
}

interface PodEntries {
  readonly metadata?: Entries;
  readonly spec?: { readonly volumes?: readonly Volume[] };
}

interface WithTemplates {
  readonly metadata?: Entries;
  readonly spec?: Templates;
}

/** Returns the entries of a cluster's spec. If there is no cluster, or it has no entries, returns those of the store. */
export function inheritedFrom(
  cluster: { readonly inheritedMetadata?: InheritedMetadata } | undefined,
  store?: EtcdBackupStore,
): Inherited {
  return withRecord(cluster?.inheritedMetadata) ?? withRecord(store?.spec.jobs?.inheritedMetadata, true);
}

/**
 * Adds the inherited entries to an object and to its templates. The object's own entries take precedence. The pod
 * template's hash does not cover the added entries, so they restart no member.
 *
 * A StatefulSet's claim template is immutable, so it keeps the entries that it has in `live`.
 */
export function withInheritedMetadata<T extends object>(object: T, inherited: Inherited, live?: object): T {
  const { metadata, spec }: WithTemplates = object;
  const { template, volumeClaimTemplates, secretTemplate } = spec ?? {};
  const { spec: liveSpec }: WithTemplates = live ?? {};
  const liveClaim = liveSpec?.volumeClaimTemplates?.[0];
  const claimEntries = liveClaim ? recordedEntries(liveClaim.metadata) : inherited;
  if (!inherited && !claimEntries) return object;
  const templates: Templates = {
    ...(template?.metadata && { template: addToPod(template, inherited) }),
    ...(secretTemplate && { secretTemplate: add(secretTemplate, inherited) }),
    ...(volumeClaimTemplates && {
      volumeClaimTemplates: volumeClaimTemplates.map((claim) => ({
        ...claim,
        metadata: add(claim.metadata ?? {}, claimEntries),
      })),
    }),
  };
  return { ...object, metadata: add(metadata ?? {}, inherited), ...(spec && { spec: { ...spec, ...templates } }) };
}

/** A merge patch of an object's labels and annotations. Null removes a key. */
export type EntriesPatch = Readonly<Record<MetadataMap, Readonly<Record<string, string | null>>>>;

/**
 * Returns the patch that gives an existing object the inherited entries, or undefined if it has them. The patch removes
 * only keys in the object's record, and touches no key in `overrides`.
 *
 * A value that another tool has changed is not reverted until the spec changes. If a mutating webhook set that value,
 * the operator would otherwise patch the object forever.
 */
export function inheritedPatch(live: Entries, inherited: Inherited, overrides: Entries = {}): EntriesPatch | undefined {
  if (!inherited && readRecord(live)?.fromStore) return undefined;
  const recorded = recordedEntries(live);
  const changes = (map: MetadataMap): EntriesPatch[MetadataMap] => {
    const removals = Object.keys(recorded?.[map] ?? {}).map((key) => [key, null] as const);
    const entries = [...removals, ...Object.entries(inherited?.[map] ?? {})];
    return Object.fromEntries(entries.filter(([key]) => !Object.hasOwn(overrides[map] ?? {}, key)));
  };
  const patch = { labels: changes("labels"), annotations: changes("annotations") };
  const lacksKey = (map: MetadataMap): boolean =>
    Object.keys(patch[map]).some((key) => !Object.hasOwn(live[map] ?? {}, key));
  const isCurrent = hasSameRecord(live, inherited) && !lacksKey("labels") && !lacksKey("annotations");
  return isCurrent || (!recorded && !inherited) ? undefined : patch;
}

/**
 * Returns a merge patch of `changes` and of the inherited entries that an object lacks. An admission policy may reject
 * an update that leaves the object without them.
 */
export function withInheritedPatch(changes: Entries, live: Entries, inherited: Inherited): Entries | EntriesPatch {
  const patch = inheritedPatch(live, inherited);
  if (!patch) return changes;
  return {
    labels: { ...patch.labels, ...changes.labels },
    annotations: { ...patch.annotations, ...changes.annotations },
  };
}

/** Checks whether an object or a template was given exactly these entries. */
export function hasSameRecord(live: Entries | undefined, inherited: Inherited): boolean {
  const key = ANNOTATIONS.inheritedMetadata;
  return live?.annotations?.[key] === inherited?.annotations[key];
}

function add<T extends Entries>(own: T, inherited: Inherited): T {
  if (!inherited) return own;
  const labels = { ...inherited.labels, ...own.labels };
  return { ...own, labels, annotations: { ...inherited.annotations, ...own.annotations } };
}

/** Adds the entries to a pod template, and to the claims that Kubernetes creates for its pods. */
function addToPod({ metadata = {}, spec }: PodEntries, inherited: Inherited): PodEntries {
  const volumes = spec?.volumes?.map((volume): Volume => {
    const claim = volume.ephemeral?.volumeClaimTemplate;
    if (!claim) return volume;
    return {
      ...volume,
      ephemeral: { volumeClaimTemplate: { ...claim, metadata: add(claim.metadata ?? {}, inherited) } },
    };
  });
  return { metadata: add(metadata, inherited), ...(spec && { spec: { ...spec, ...(volumes && { volumes }) } }) };
}

function withRecord(metadata: InheritedMetadata | undefined, isFromStore = false): Inherited {
  const sorted = (map: MetadataMap): Labels => pick(metadata, map, Object.keys(metadata?.[map] ?? {}).toSorted());
  const [labels, annotations] = [sorted("labels"), sorted("annotations")];
  const keys = { labels: Object.keys(labels), annotations: Object.keys(annotations) };
  if (keys.labels.length + keys.annotations.length === 0) return undefined;
  const hash = templateHash([labels, annotations]);
  const record: InheritanceRecord = { ...keys, hash, ...(isFromStore && { fromStore: true }) };
  return { labels, annotations: { ...annotations, [ANNOTATIONS.inheritedMetadata]: JSON.stringify(record) } };
}

/** Returns the entries that an object has inherited according to its record, including the record itself. */
function recordedEntries(live: Entries | undefined): Inherited {
  const text = live?.annotations?.[ANNOTATIONS.inheritedMetadata];
  if (text === undefined) return undefined;
  const record = readRecord(live);
  return {
    labels: pick(live, "labels", record?.labels ?? []),
    annotations: { ...pick(live, "annotations", record?.annotations ?? []), [ANNOTATIONS.inheritedMetadata]: text },
  };
}

/** Returns the entries with these keys, except for the operator's own. */
function pick(entries: Entries | undefined, map: MetadataMap, keys: readonly string[]): Labels {
  const values = new Map(Object.entries(entries?.[map] ?? {}));
  return Object.fromEntries(
    keys.flatMap((key) => {
      const value = values.get(key);
      return value === undefined || isReservedKey(map, key) ? [] : [[key, value]];
    }),
  );
}

/** Parses an object's record. Returns undefined if it has none, or if an edit has damaged it. */
function readRecord(live: Entries | undefined): InheritanceRecord | undefined {
  const text = live?.annotations?.[ANNOTATIONS.inheritedMetadata];
  if (text === undefined) return undefined;
  try {
    const record = JSON.parse(text) as InheritanceRecord;
    return Array.isArray(record.labels) && Array.isArray(record.annotations) ? record : undefined;
  } catch {
    return undefined;
  }
}
