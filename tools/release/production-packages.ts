/** A package in the lock file. */
export interface LockedPackage {
  /** Its folder, relative to the checkout. */
  readonly path: string;
  readonly name: string;
  readonly version: string;
}

interface LockEntry {
  readonly name?: string;
  readonly version: string;
  readonly dev?: true;
  readonly optional?: true;
  readonly devOptional?: true;
  readonly link?: true;
}

/** The optional packages that hold a binary for one of the image's platforms. */
const IMAGE_BINARY = /-linux-(?:x64|arm64)-gnu$/;

/**
 * Returns the packages that `npm ci --omit=dev` installs in the image of any architecture, given the text of
 * package-lock.json.
 */
export function productionPackages(lockFile: string): readonly LockedPackage[] {
  const { packages } = JSON.parse(lockFile) as { readonly packages: Readonly<Record<string, LockEntry>> };
  return Object.entries(packages)
    .filter(
      ([path, { dev, optional, devOptional, link }]) =>
        path !== "" && (dev ?? devOptional ?? link) === undefined && (!optional || IMAGE_BINARY.test(path)),
    )
    .map(([path, { name = path.split("node_modules/").at(-1) ?? "", version }]) => ({ path, name, version }));
}
