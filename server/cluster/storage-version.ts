import {
  isBefore,
  validateMigrationPlan,
  parseStoredVersion,
  storageVersionRow,
  formatStoredVersion,
  IMPLICIT_STORAGE_VERSION,
  validateStorageUpdate,
  type MinorVersion,
} from "../base/minor-version.ts";
import type { Term } from "../base/ids.ts";
import { META } from "../backend/buckets.ts";
import type { WriteBuffer } from "../backend/write-buffer.ts";

/** What a cluster is at while some of its members could not be asked yet (etcd's MinClusterVersion): nothing follows it. */
const UNDECIDED_CLUSTER_VERSION = "3.0.0";

/** What came of holding the store's version against the cluster's. */
export type StorageVersionStep =
  | { readonly kind: "same" }
  | { readonly kind: "updated"; readonly from: string; readonly to: string }
  /** It stays as it was. */
  | { readonly kind: "refused"; readonly from: string | undefined; readonly reason: string };

/**
 * Which release understands this member's rows, in a row of their own. It is this member's alone: no entry of the log sets
 * it and no hash shows it, it follows the cluster's version (etcd version/monitor.go: UpdateStorageVersionIfNeeded).
 */
export class StorageVersion {
  readonly #buffer: WriteBuffer;
  readonly #term: () => Term;
  readonly #release: MinorVersion;
  #row: string | undefined;

  /** `term`: that of the last entry applied. */
  constructor(buffer: WriteBuffer, term: () => Term, release: MinorVersion) {
    this.#release = release;
    this.#buffer = buffer;
    this.#term = term;
  }

  load(row: string): void {
    this.#row = parseStoredVersion(row) && row;
  }

  /** "3.6.0", as a snapshot says it of itself; 3.5 had no such row. */
  get row(): string | undefined {
    return this.#row;
  }

  /** What the rows are taken for; undefined while that cannot be told. */
  get detected(): string | undefined {
    const current = this.#current;
    return current && formatStoredVersion(current);
  }

  /** Why a member of this release cannot work with the rows, in etcd's words; undefined if it can. */
  get refusal(): string | undefined {
    const current = this.#current;
    return current && validateMigrationPlan(current, this.#release, this.#release);
  }

  /** Whether the cluster's version is older than that of the rows: then it matters what the log needs. */
  isDowngradeTo(clusterVersion: string | undefined): boolean {
    const target = clusterVersion === undefined ? undefined : parseStoredVersion(clusterVersion);
    const current = this.#current;
    return target !== undefined && current !== undefined && isBefore(target, current);
  }

  /**
   * Brings the row to the cluster's version, by a step that its release knows. `neededByLog` is the newest release that the log
   * needs from the last snapshot on.
   */
  updateToClusterVersion(
    clusterVersion: string | undefined,
    neededByLog: () => MinorVersion | undefined,
  ): StorageVersionStep {
    const target = clusterVersion === undefined ? undefined : parseStoredVersion(clusterVersion);
    if (target === undefined || clusterVersion === UNDECIDED_CLUSTER_VERSION) return { kind: "same" };
    const current = this.#current;
    if (current === undefined) {
      const reason = "cannot detect storage schema version: missing term information";
      return { kind: "refused", from: undefined, reason };
    }
    const from = formatStoredVersion(current);
    if (current.major === target.major && current.minor === target.minor) return { kind: "same" };
    const reason = validateStorageUpdate(current, target, this.#release, neededByLog);
    if (reason !== undefined) return { kind: "refused", from, reason };
    this.#row = storageVersionRow(target);
    if (this.#row === undefined) this.#buffer.delete("meta", META.storageVersion);
    else this.#buffer.put("meta", META.storageVersion, new TextEncoder().encode(this.#row));
    return { kind: "updated", from, to: formatStoredVersion(target) };
  }

  get #current(): MinorVersion | undefined {
    if (this.#row !== undefined) return parseStoredVersion(this.#row);
    return this.#term() > 0 ? IMPLICIT_STORAGE_VERSION : undefined;
  }
}
