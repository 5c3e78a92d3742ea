import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The file, relative to the build, that lists the bundled packages as a JSON array of `name@version`. */
export const BUNDLED_PACKAGES_FILE = "lib/bundled-packages.json";

/** An npm package of which the bundler has included code. */
export interface BundledPackage {
  /** `name@version`. */
  readonly id: string;
  readonly folder: string;
  /** The SPDX expression that its package.json declares. */
  readonly license: string | undefined;
  readonly author: string | undefined;
  /** The paths of its bundled modules. */
  readonly modules: readonly string[];
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: unknown;
  readonly author?: string | { readonly name: string };
}

/** Returns the packages that contain the given modules, sorted by ID. Modules outside node_modules are ignored. */
export function bundledPackages(modules: readonly string[]): readonly BundledPackage[] {
  const packages = new Map<string, BundledPackage>();
  for (const [folder, paths] of Map.groupBy(new Set(modules.toSorted()), packageFolder)) {
    if (folder === undefined) continue;
    const { name, version, license, author } = JSON.parse(
      readFileSync(join(folder, "package.json"), "utf8"),
    ) as Manifest;
    const id = `${name}@${version}`;
    packages.set(id, {
      id,
      folder,
      license: typeof license === "string" ? license : undefined,
      author: typeof author === "object" ? author.name : author,
      // npm may install one version in several folders.
      modules: [...(packages.get(id)?.modules ?? []), ...paths],
    });
  }
  return [...packages.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

function packageFolder(module: string): string | undefined {
  const parts = module.split("/");
  const nameIndex = parts.lastIndexOf("node_modules") + 1;
  if (nameIndex === 0 || module.startsWith("\0")) return undefined;
  return parts.slice(0, nameIndex + (parts[nameIndex]?.startsWith("@") ? 2 : 1)).join("/");
}
