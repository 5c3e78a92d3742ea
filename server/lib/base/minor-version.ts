/** A minor release of etcd, such as 3.6. Storage versions have this granularity. */
export interface MinorVersion {
  readonly major: number;
  readonly minor: number;
}

/** The first release that records its version in the store. */
export const STORAGE_VERSION_SINCE: MinorVersion = { major: 3, minor: 6 };

/**
 * The version assumed for a store that records a term but no version. Older releases record no term, so their version
 * cannot be detected.
 */
export const IMPLICIT_STORAGE_VERSION: MinorVersion = { major: 3, minor: 5 };

/** Checks whether `a` is older than `b`. */
export function isOlderVersion(a: MinorVersion, b: MinorVersion): boolean {
  return a.major < b.major || (a.major === b.major && a.minor < b.minor);
}

/** Checks whether a server of this release starts on the data: that of its own release, or of the one before. */
export function opensDataOf(release: MinorVersion, data: MinorVersion): boolean {
  return release.major === data.major && (release.minor === data.minor || release.minor === data.minor + 1);
}

/** Formats a version as "3.6". */
export function formatMinorVersion({ major, minor }: MinorVersion): string {
  return `${String(major)}.${String(minor)}`;
}

/** Formats a version as it is stored, such as "3.6.0". */
export function formatStoredVersion(version: MinorVersion): string {
  return `${formatMinorVersion(version)}.0`;
}

/** Parses a stored version such as "3.6.0". Returns undefined if the string is not a version. */
export function parseStoredVersion(text: string): MinorVersion | undefined {
  const [, major, minor] = /^(\d+)\.(\d+)\.\d+/.exec(text) ?? [];
  return major === undefined || minor === undefined ? undefined : { major: Number(major), minor: Number(minor) };
}

/**
 * Parses a version that a peer reports. An invalid one counts as the oldest, and so does one with a part of more than
 * five digits. The transport relies on that for the requests that only etcd must reject.
 */
export function parsePeerVersion(text: string): MinorVersion {
  const [, major = 0, minor = 0] = /^(\d{1,5})\.(\d{1,5})\.\d/.exec(text) ?? [];
  return { major: Number(major), minor: Number(minor) };
}

/** Returns the value of the storage version row for this version, or undefined if the version predates that row. */
export function storageVersionRow(version: MinorVersion): string | undefined {
  return isOlderVersion(version, STORAGE_VERSION_SINCE) ? undefined : formatStoredVersion(version);
}

/**
 * Returns etcd's error message if a store cannot currently be migrated from `current` to `target`, or undefined if it
 * can (etcd storage/schema: UnsafeMigrate).
 *
 * An older release cannot read log entries that require a newer release. `versionRequiredByLog` returns the newest
 * release that any entry since the last snapshot requires. It is called only for a downgrade.
 */
export function validateStorageUpdate(
  current: MinorVersion,
  target: MinorVersion,
  release: MinorVersion,
  versionRequiredByLog: () => MinorVersion | undefined,
): string | undefined {
  const planError = validateMigrationPlan(current, target, release);
  if (planError !== undefined) return `cannot create migration plan: ${planError}`;
  const requiredVersion = isOlderVersion(target, current) ? versionRequiredByLog() : undefined;
  if (requiredVersion === undefined || !isOlderVersion(target, requiredVersion)) return undefined;
  return (
    "cannot downgrade storage, WAL contains newer entries, as the target version " +
    `(${formatStoredVersion(target)}) is lower than the version (${formatStoredVersion(requiredVersion)}) detected from WAL logs`
  );
}

/**
 * Returns etcd's error message if there is no migration from `current` to `target`, or undefined if there is one (etcd
 * storage/schema: newPlan). A migration changes the minor version one step at a time, and each step is defined by the
 * higher of its two versions. A member supports the steps from 3.5 up to its own version, `release`.
 */
export function validateMigrationPlan(
  current: MinorVersion,
  target: MinorVersion,
  release: MinorVersion,
): string | undefined {
  const { major } = current;
  if (major !== target.major) return "changing major storage version is not supported";
  const isUpgrade = isOlderVersion(current, target);
  const lowest = isUpgrade ? current.minor : target.minor;
  const steps = Array.from({ length: Math.abs(target.minor - current.minor) }, (_, step) => lowest + step + 1);
  const unsupportedMinor = (isUpgrade ? steps : steps.toReversed()).find(
    (minor) => major !== STORAGE_VERSION_SINCE.major || minor < STORAGE_VERSION_SINCE.minor || minor > release.minor,
  );
  return unsupportedMinor === undefined
    ? undefined
    : `version "${formatStoredVersion({ major, minor: unsupportedMinor })}" is not supported`;
}
