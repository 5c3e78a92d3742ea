import type { Ancestor } from "../cluster/seeding-schema.ts";
import type { HexId } from "../hex-id.ts";

/**
 * The manifest formats. A backup gets the lowest one that describes it, so that earlier releases can read every backup
 * that is not compressed. A manifest with a higher number was written by a newer release.
 */
export const MANIFEST_FORMATS = { uncompressed: 1, compressed: 2 } as const;

/** The prefix of `endpoint` if the snapshot was read from the volume of a stopped member. */
export const VOLUME_SCHEME = "file://";

/**
 * The `endpoint` of a snapshot that was rebuilt from the archive of changes. It starts with `VOLUME_SCHEME`, so that no
 * release selects such a snapshot as the latest backup.
 */
export const ARCHIVE_ENDPOINT = `${VOLUME_SCHEME}archive`;

/**
 * The metadata of a backup, stored as JSON next to its snapshot. It is written last, after the stored snapshot has been
 * read back and verified, so a backup without a manifest is treated as nonexistent. The fields that describe the data
 * are read from the snapshot itself.
 */
export interface Manifest {
  readonly formatVersion: (typeof MANIFEST_FORMATS)[keyof typeof MANIFEST_FORMATS];
  readonly namespace: string;
  readonly clusterName: string;
  readonly clusterUID: string;
  readonly backupName: string;
  /** The UID of the EtcdBackup. Manifests of the first releases lack it. */
  readonly backupUID?: string;
  readonly clusterID: HexId;
  /** The clusters that this one descends from. Absent if its origin is unknown, and in manifests of earlier releases. */
  readonly ancestors?: readonly Ancestor[];
  /** The member that the snapshot was taken from. */
  readonly memberID: HexId;
  readonly endpoint: string;
  /** The reason why the member's last writes may be missing or wrong. */
  readonly logTrouble?: string;
  /**
   * For a snapshot that was rebuilt from the archive, a description of its sources and of the data that it lacks. For a
   * snapshot of a damaged member, a warning.
   */
  readonly note?: string;
  /** Set if a restore, a recovery or a rejoin replaces this data. Such a snapshot is restored only by name. */
  readonly replacedData?: true;
  readonly revision: number;
  /** The revision of the last compaction, or -1 if the data was never compacted. */
  readonly compactRevision: number;
  /** The hash at `revision` and `compactRevision`, comparable with the output of `etcdctl endpoint hashkv`. */
  readonly hashKV: number;
  /** The hash that `etcdutl snapshot status` prints. */
  readonly statusHash: number;
  /** The revision of the users and roles. Manifests of earlier releases lack it. */
  readonly authRevision?: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly storageVersion: string;
  readonly etcdVersion: string;
  /** The Kvorum version. Empty for a backup of etcd itself or of a volume. */
  readonly serverVersion: string;
  /** The snapshot's key within the store, in the form that a restore accepts. */
  readonly key: string;
  /** The size of the stored file. */
  readonly sizeBytes: number;
  /** The compression, which is applied before any encryption. Only format 2 has it and `uncompressedBytes`. */
  readonly compression?: "zstd";
  readonly uncompressedBytes?: number;
  /** The public key (an `age` recipient) that the stored file is encrypted for. Absent if the file is not encrypted. */
  readonly encryptedFor?: string;
  /** The checksum of the whole stored file, as sha256sum prints it. Verifying it requires no decryption key. */
  readonly sha256: string;
  /** The number of parts in which the snapshot was uploaded. */
  readonly parts: number;
  /** The times, in RFC 3339, at which the snapshot was requested, stored and read back. */
  readonly startedAt: string;
  readonly completedAt: string;
  readonly verifiedAt: string;
}

/** Serializes a manifest as indented, human-readable JSON. */
export function formatManifest(manifest: Manifest): string {
  return `${JSON.stringify(manifest, undefined, 2)}\n`;
}

/** A parsed manifest, or (`Foreign`) the reason why the text is not a manifest that this release can read. */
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
const OPTIONAL_STRING_FIELDS = ["backupUID", "compression", "encryptedFor", "logTrouble", "note"] as const;
const OPTIONAL_INTEGER_FIELDS = ["authRevision", "uncompressedBytes"] as const;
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
// Compilation fails if a field is in one of the lists but not in the type, or the reverse.
type ListedField =
  | (
      typeof STRING_FIELDS | typeof OPTIONAL_STRING_FIELDS | typeof INTEGER_FIELDS | typeof OPTIONAL_INTEGER_FIELDS
    )[number]
  | "formatVersion"
  | "replacedData"
  | "ancestors";
const areAllFieldsListed: [Exclude<keyof Manifest, ListedField>, Exclude<ListedField, keyof Manifest>] extends [
  never,
  never,
]
  ? true
  : never = true;

/** Parses a manifest. Unknown fields are dropped. */
export function parseManifest(text: string): ParsedManifest {
  const value = areAllFieldsListed && parseJsonObject(text);
  if (!value) return invalidManifest("it is not a JSON object");
  const { formatVersion } = value;
  if (typeof formatVersion !== "number") return invalidManifest("it has no formatVersion");
  if (formatVersion > MANIFEST_FORMATS.compressed) {
    return invalidManifest(
      `it has formatVersion ${String(formatVersion)}, written by a newer release; restore it with that release`,
    );
  }
  const invalidField =
    STRING_FIELDS.find((name) => typeof value[name] !== "string") ??
    INTEGER_FIELDS.find((name) => !Number.isSafeInteger(value[name]) || Number(value[name]) < -1);
  if (invalidField !== undefined) return invalidManifest(`its field ${invalidField} is missing or invalid`);
  if (!/^[0-9a-f]{64}$/.test(String(value["sha256"]))) return invalidManifest("its field sha256 is missing or invalid");
  const describesCompression = value["compression"] === "zstd" && Number.isSafeInteger(value["uncompressedBytes"]);
  if (formatVersion === MANIFEST_FORMATS.compressed && !describesCompression)
    return invalidManifest("its field compression or uncompressedBytes is missing or invalid");
  const optionalFields = [
    ...OPTIONAL_STRING_FIELDS.filter((name) => typeof value[name] === "string"),
    ...OPTIONAL_INTEGER_FIELDS.filter((name) => Number.isSafeInteger(value[name])),
    ...(value["replacedData"] === true ? ["replacedData"] : []),
    ...(Array.isArray(value["ancestors"]) && value["ancestors"].every(isAncestor) ? ["ancestors"] : []),
  ];
  const fields = ["formatVersion", ...STRING_FIELDS, ...optionalFields, ...INTEGER_FIELDS].map((name) => [
    name,
    value[name],
  ]);
  return { kind: "Manifest", manifest: Object.fromEntries(fields) as Manifest };
}

function isAncestor(value: Partial<Ancestor> | null): boolean {
  return typeof value?.id === "string" && typeof value.until === "string";
}

function invalidManifest(reason: string): ParsedManifest {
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

/** The `note` of a snapshot that was taken from a damaged member. */
export const DAMAGED_SOURCE_NOTE =
  "The member has damaged data, and the backup's checks cannot detect a value that was already wrong there: keep an earlier backup too";
