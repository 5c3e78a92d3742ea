/** A release line of etcd: what storage versions are told by. */
export interface MinorVersion {
  readonly major: number;
  readonly minor: number;
}

/** The first release whose storage says its version. */
export const STORAGE_VERSION_SINCE: MinorVersion = { major: 3, minor: 6 };

/** What a store that says no version is taken for, once it has a term: what is older wrote none and cannot be told. */
export const IMPLICIT_STORAGE_VERSION: MinorVersion = { major: 3, minor: 5 };

/** Whether `a` came before `b`. */
export function isBefore(a: MinorVersion, b: MinorVersion): boolean {
  return a.major < b.major || (a.major === b.major && a.minor < b.minor);
}

/** "3.6". */
export function formatMinorVersion({ major, minor }: MinorVersion): string {
  return `${String(major)}.${String(minor)}`;
}

/** "3.6.0", as it is stored. */
export function formatStoredVersion(version: MinorVersion): string {
  return `${formatMinorVersion(version)}.0`;
}

/** Reads "3.6.0"; undefined for what is no version. */
export function parseStoredVersion(text: string): MinorVersion | undefined {
  const [, major, minor] = /^(\d+)\.(\d+)\.\d+/.exec(text) ?? [];
  return major === undefined || minor === undefined ? undefined : { major: Number(major), minor: Number(minor) };
}

/** The row of a store of this version; none before there was one. */
export function storageVersionRow(version: MinorVersion): string | undefined {
  return isBefore(version, STORAGE_VERSION_SINCE) ? undefined : formatStoredVersion(version);
}

/**
 * Why a store cannot be brought from one version to the other now, in etcd's words; undefined if it can. A log with what only
 * a newer release knows is no log for the older one: `neededByLog`, asked only on the way back, is the newest release that the
 * log needs from the last snapshot on (etcd storage/schema: UnsafeMigrate).
 */
export function validateStorageUpdate(
  current: MinorVersion,
  target: MinorVersion,
  release: MinorVersion,
  neededByLog: () => MinorVersion | undefined,
): string | undefined {
  const planError = validateMigrationPlan(current, target, release);
  if (planError !== undefined) return `cannot create migration plan: ${planError}`;
  const needed = isBefore(target, current) ? neededByLog() : undefined;
  if (needed === undefined || !isBefore(target, needed)) return undefined;
  return (
    "cannot downgrade storage, WAL contains newer entries, as the target version " +
    `(${formatStoredVersion(target)}) is lower than the version (${formatStoredVersion(needed)}) detected from WAL logs`
  );
}

/**
 * Why a store cannot go from one version to the other, in etcd's words; undefined if it can. Each step has to be known by the
 * higher of its two versions, and a release knows those from 3.5 up to its `own` (etcd storage/schema: newPlan).
 */
export function validateMigrationPlan(
  current: MinorVersion,
  target: MinorVersion,
  release: MinorVersion,
): string | undefined {
  const { major } = current;
  if (major !== target.major) return "changing major storage version is not supported";
  const isUpgrade = isBefore(current, target);
  const lowest = isUpgrade ? current.minor : target.minor;
  const steps = Array.from({ length: Math.abs(target.minor - current.minor) }, (_, step) => lowest + step + 1);
  const unsupportedMinor = (isUpgrade ? steps : steps.toReversed()).find(
    (minor) => major !== STORAGE_VERSION_SINCE.major || minor < STORAGE_VERSION_SINCE.minor || minor > release.minor,
  );
  return unsupportedMinor === undefined
    ? undefined
    : `version "${formatStoredVersion({ major, minor: unsupportedMinor })}" is not supported`;
}
