import type { HexId } from "../hex-id.ts";

/** What we write; a higher number means that a newer release wrote it. */
export const MANIFEST_FORMAT = 1;

/** What `endpoint` begins with if the snapshot was read from the volume of a member that did not run. */
export const VOLUME_SCHEME = "file://";

/** The `endpoint` of a snapshot that was rebuilt from the archive. With this scheme, no release takes it for the latest backup. */
export const ARCHIVE_ENDPOINT = `${VOLUME_SCHEME}archive`;

/**
 * What is known of a backup, as JSON beside its snapshot. It is written last, after the stored snapshot was read back and
 * found intact: a backup without a manifest does not exist. What it says of the data comes from the data.
 */
export interface Manifest {
  readonly formatVersion: typeof MANIFEST_FORMAT;
  readonly namespace: string;
  readonly clusterName: string;
  readonly clusterUID: string;
  readonly backupName: string;
  /** UID of the EtcdBackup; the first releases did not write it. */
  readonly backupUID?: string;
  readonly clusterID: HexId;
  /** The member that the snapshot was taken from. */
  readonly memberID: HexId;
  readonly endpoint: string;
  /** Of a volume: why the last writes of its member may be missing. */
  readonly logTrouble?: string;
  /** Of a rebuilt snapshot: what it was made from, and what it lacks. */
  readonly note?: string;
  readonly revision: number;
  /** -1 if the store was never compacted. */
  readonly compactRevision: number;
  /** At the revision, with that compaction: compare with `etcdctl endpoint hashkv`. */
  readonly hashKV: number;
  /** As `etcdutl snapshot status` prints it. */
  readonly statusHash: number;
  /** The revision of the users and roles. Manifests of earlier releases lack it. */
  readonly authRevision?: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly storageVersion: string;
  readonly etcdVersion: string;
  /** Kvorum's release; empty if etcd itself was backed up, or a volume. */
  readonly serverVersion: string;
  /** Within the store, as a restore takes it. */
  readonly key: string;
  readonly sizeBytes: number;
  /** The age recipient that the stored file is encrypted for; absent if it is not. */
  readonly encryptedFor?: string;
  /** Of the whole stored file, as sha256sum prints it: nobody needs a key to see that it is intact. */
  readonly sha256: string;
  readonly parts: number;
  /** RFC 3339: when the snapshot was asked for, when it was stored, when it had been read back. */
  readonly startedAt: string;
  readonly completedAt: string;
  readonly verifiedAt: string;
}

/** The text of a manifest: JSON, for people too. */
export function formatManifest(manifest: Manifest): string {
  return `${JSON.stringify(manifest, undefined, 2)}\n`;
}

/** A manifest, or why the text is none. */
export type ParsedManifest =
  { readonly kind: "Manifest"; readonly manifest: Manifest } | { readonly kind: "Foreign"; readonly reason: string };

const STRING_FIELDS = [
  "namespace",
  "clusterName",
  "clusterUID",
  "backupName",
  "clusterID",
  "memberID",
  "endpoint",
  "storageVersion",
  "etcdVersion",
  "serverVersion",
  "key",
  "sha256",
  "startedAt",
  "completedAt",
  "verifiedAt",
] as const;
const OPTIONAL_STRING_FIELDS = ["backupUID", "encryptedFor", "logTrouble", "note"] as const;
const OPTIONAL_INTEGER_FIELDS = ["authRevision"] as const;
const INTEGER_FIELDS = [
  "revision",
  "compactRevision",
  "hashKV",
  "statusHash",
  "raftTerm",
  "raftIndex",
  "sizeBytes",
  "parts",
] as const;
// A field of one of the lists and not of the type, or the reverse, does not compile.
type ListedField =
  | (
      typeof STRING_FIELDS | typeof OPTIONAL_STRING_FIELDS | typeof INTEGER_FIELDS | typeof OPTIONAL_INTEGER_FIELDS
    )[number]
  | "formatVersion";
const areAllFieldsListed: [Exclude<keyof Manifest, ListedField>, Exclude<ListedField, keyof Manifest>] extends [
  never,
  never,
]
  ? true
  : never = true;

/** Reads a manifest; further fields are left out. */
export function parseManifest(text: string): ParsedManifest {
  const value = areAllFieldsListed && parseJsonObject(text);
  if (!value) return foreignManifest("it is not a JSON object");
  const { formatVersion } = value;
  if (typeof formatVersion !== "number") return foreignManifest("it has no formatVersion");
  if (formatVersion > MANIFEST_FORMAT) {
    return foreignManifest(
      `it has formatVersion ${String(formatVersion)}, written by a newer release; restore it with that release`,
    );
  }
  const invalidField =
    STRING_FIELDS.find((name) => typeof value[name] !== "string") ??
    INTEGER_FIELDS.find((name) => !Number.isSafeInteger(value[name]) || Number(value[name]) < -1);
  if (invalidField !== undefined) return foreignManifest(`its field ${invalidField} is missing or invalid`);
  if (!/^[0-9a-f]{64}$/.test(String(value["sha256"]))) return foreignManifest("its field sha256 is missing or invalid");
  const optionalFields = [
    ...OPTIONAL_STRING_FIELDS.filter((name) => typeof value[name] === "string"),
    ...OPTIONAL_INTEGER_FIELDS.filter((name) => Number.isSafeInteger(value[name])),
  ];
  const fields = ["formatVersion", ...STRING_FIELDS, ...optionalFields, ...INTEGER_FIELDS].map((name) => [
    name,
    value[name],
  ]);
  return { kind: "Manifest", manifest: Object.fromEntries(fields) as Manifest };
}

function foreignManifest(reason: string): ParsedManifest {
  return { kind: "Foreign", reason };
}

function parseJsonObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null && !Array.isArray(value)
      ? (value as Readonly<Record<string, unknown>>)
      : undefined;
  } catch {
    return undefined;
  }
}
