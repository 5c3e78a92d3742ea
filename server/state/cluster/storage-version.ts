import {
  isOlderVersion,
  validateMigrationPlan,
  parseStoredVersion,
  storageVersionRow,
  formatStoredVersion,
  IMPLICIT_STORAGE_VERSION,
  validateStorageUpdate,
  type MinorVersion,
} from "../../lib/base/minor-version.ts";
import type { Term } from "../../lib/base/ids.ts";
import { META } from "../../storage/backend/buckets.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";

/**
 * The cluster version while the versions of some members are still unknown (etcd's MinClusterVersion). The storage
 * version is never updated to it.
 */
export const UNDECIDED_CLUSTER_VERSION = "3.0.0";

/** The result of updating the storage version to the cluster version. */
export type StorageVersionStep =
  | { readonly kind: "same" }
  | { readonly kind: "updated"; readonly from: string; readonly to: string }
  /** The update was rejected, and the storage version is unchanged. */
  | { readonly kind: "refused"; readonly from: string | undefined; readonly reason: string };

/**
 * The storage version identifies the release that can read this member's rows, and is stored in a row of its own. It is
 * local to this member: no log entry sets it, and no hash includes it. It follows the cluster version (etcd
 * version/monitor.go: UpdateStorageVersionIfNeeded).
 */
export class StorageVersion {
  readonly #buffer: WriteBuffer;
  readonly #term: () => Term;
  readonly #release: MinorVersion;
  #storedVersion: string | undefined;

  /** `term` returns the term of the last applied entry. */
  constructor(buffer: WriteBuffer, term: () => Term, release: MinorVersion) {
    this.#release = release;
    this.#buffer = buffer;
    this.#term = term;
  }

  load(row: string): void {
    this.#storedVersion = parseStoredVersion(row) && row;
  }

  /**
   * The stored version, such as "3.6.0", which is also the version that a snapshot reports. Undefined for 3.5, which
   * has no such row.
   */
  get storedVersion(): string | undefined {
    return this.#storedVersion;
  }

  /** The detected storage version, or undefined while it cannot be determined. */
  get detected(): string | undefined {
    const current = this.#current;
    return current && formatStoredVersion(current);
  }

  /** The reason why this release cannot use the stored data, in etcd's wording. Undefined if it can. */
  get incompatibilityReason(): string | undefined {
    const current = this.#current;
    return current && validateMigrationPlan(current, this.#release, this.#release);
  }

  /**
   * Checks whether the cluster version is older than the storage version. Only such a downgrade has to check which
   * release the log entries need.
   */
  isDowngradeTo(clusterVersion: string | undefined): boolean {
    const target = clusterVersion === undefined ? undefined : parseStoredVersion(clusterVersion);
    const current = this.#current;
    return target !== undefined && current !== undefined && isOlderVersion(target, current);
  }

  /**
   * Updates the storage version to the cluster version, if this release supports that migration. `minVersionForLog`
   * returns the oldest release that can read all log entries since the last snapshot.
   */
  updateToClusterVersion(
    clusterVersion: string | undefined,
    minVersionForLog: () => MinorVersion | undefined,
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
    const reason = validateStorageUpdate(current, target, this.#release, minVersionForLog);
    if (reason !== undefined) return { kind: "refused", from, reason };
    this.#storedVersion = storageVersionRow(target);
    if (this.#storedVersion === undefined) this.#buffer.delete("meta", META.storageVersion);
    else this.#buffer.put("meta", META.storageVersion, new TextEncoder().encode(this.#storedVersion));
    return { kind: "updated", from, to: formatStoredVersion(target) };
  }

  get #current(): MinorVersion | undefined {
    if (this.#storedVersion !== undefined) return parseStoredVersion(this.#storedVersion);
    return this.#term() > 0 ? IMPLICIT_STORAGE_VERSION : undefined;
  }
}
