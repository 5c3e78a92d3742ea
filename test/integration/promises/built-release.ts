import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "#/tools/cache-folder.ts";
import { withFileLock } from "#/tools/kubernetes/file-lock.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";

export const BUILD_TIMEOUT_MS = 30 * 60_000;

/** A release, or another commit that is built in the same way. */
export interface BuildableCommit {
  /** The abbreviated hash. */
  readonly name: string;
  readonly commit: string;
}

/** Returns the folder of the release's sources, dependencies and `dist`, which `ensureReleaseBuilt` fills. */
export function releaseFolder({ name }: BuildableCommit): string {
  return join(cacheFolder(), "releases", name);
}

/** Builds a release once. Test files run in parallel, so one of them builds it while the others wait. */
export function ensureReleaseBuilt(release: BuildableCommit): Promise<void> {
  return withFileLock(`release-${release.name}`, async () => build(release, releaseFolder(release)));
}

function build({ name, commit }: BuildableCommit, folder: string): void {
  const builtMarker = join(folder, ".built");
  if (existsSync(builtMarker)) return;
  if (spawnSync("git", ["cat-file", "-e", commit], { cwd: repositoryRoot }).status !== 0) {
    throw new Error(`commit ${name} is not in this clone: run "git fetch --unshallow"`);
  }
  console.log(`building ${name} (once, kept in ${folder})`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, "sources.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: repositoryRoot });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  rmSync(archive);
  const npm = (...args: readonly string[]): void => void execFileSync("npm", args, { cwd: folder, stdio: "inherit" });
  npm("ci", "--no-audit", "--no-fund", "--loglevel=error");
  npm("run", "build", "--", "--no-check");
  writeFileSync(builtMarker, "");
}
