import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { directLauncher, writeLaunchers } from "../build/launcher.ts";
import { productionPackages } from "../release/production-packages.ts";
import { repositoryRoot } from "../repository-root.ts";
import { DemoError } from "./demo-error.ts";

/** The build context of the demo's image. */
export const imageContextFolder = join(cacheFolder(), "demo-image");

/**
 * Fills the build context with the built files and the native modules. It uses built files because an installed package
 * has no sources and no lock file.
 */
export function writeImageContext(): string {
  if (!existsSync(join(repositoryRoot, "dist/lib/tools")))
    throw new DemoError('the build is missing: run "npm run build"');
  rmSync(imageContextFolder, { recursive: true, force: true });
  const copy = (from: string, to: string): void =>
    cpSync(join(repositoryRoot, from), join(imageContextFolder, to), {
      recursive: true,
      dereference: true,
      filter: isNeeded,
    });
  for (const path of ["LICENSE", "package.json", "dist/lib", ...packageFolders()]) copy(path, path);
  copy("tools/demo/Dockerfile", "Dockerfile");
  writeLaunchers(join(imageContextFolder, "dist"), directLauncher);
  // Pods run as another user, so a strict umask must not reach the image.
  for (const name of readdirSync(imageContextFolder, { recursive: true, encoding: "utf8" })) {
    const path = join(imageContextFolder, name);
    chmodSync(path, (statSync(path).mode & 0o100) === 0 ? 0o644 : 0o755);
  }
  return imageContextFolder;
}

/**
 * Returns the folders of the native modules and their dependencies. An installed package's node_modules holds exactly
 * those. A checkout's node_modules also holds the bundled libraries and the tools, so its lock file selects the folders.
 */
function packageFolders(): readonly string[] {
  const lock = join(repositoryRoot, "package-lock.json");
  if (!existsSync(lock)) return ["node_modules"];
  // Skip missing folders, because npm installs optional binaries only for this platform.
  return productionPackages(readFileSync(lock, "utf8"))
    .map(({ path }) => path)
    .filter((path) => existsSync(join(repositoryRoot, path)));
}

function isNeeded(path: string): boolean {
  return !/(\.d\.[cm]?ts|\.map|\/\.bin)$/.test(relative(repositoryRoot, path));
}
