// Prepares a fresh clone, so that `npm test`, `npm run demo` and `npm run cluster` need no command before them.
// This file runs on the user's own Node, before any library is installed.
//
//   node tools/set-up.ts             installs the dependencies if any is missing
//   node tools/set-up.ts --build     also builds, if a source is newer than dist/
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, statSync, unlinkSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { repositoryRoot as root } from "./repository-root.ts";

// `npm install --global` from a git URL passes its settings on. They are not meant for the installation in this folder.
const LOCAL_INSTALL_FLAGS = ["--global=false", "--location=project", `--prefix=${root}`, "--dry-run=false"];

undoLinkToTemporaryClone();
if (lacksDependencies()) {
  console.error("installing the dependencies (npm ci)");
  run(
    "npm",
    "ci",
    ...LOCAL_INSTALL_FLAGS,
    "--include=dev",
    "--include=optional",
    "--ignore-scripts",
    "--no-audit",
    "--no-fund",
  );
}
if (process.argv.includes("--build") && isBuildStale()) {
  console.error("building Kvorum");
  run("node", "tools/build.ts", "--no-check");
}

/**
 * Works around a bug in `npm install --global GIT-URL`. npm prepares its temporary clone with a second `npm install`,
 * which inherits --global and so links the clone into the global folder. The first npm then unpacks the package through
 * that link and deletes the clone. It runs `prepare` once more before it unpacks, and this function then replaces the
 * link with an empty folder.
 */
function undoLinkToTemporaryClone(): void {
  const { npm_config_global_prefix: prefix, npm_package_name: name, _PACOTE_NO_PREPARE_: isSecondNpm } = process.env;
  if (!prefix || !name || isSecondNpm || !basename(root).startsWith("git-clone")) return;
  const installed = join(prefix, "lib/node_modules", name);
  if (!existsSync(installed) || realpathSync(installed) !== realpathSync(root)) return;
  unlinkSync(installed);
  mkdirSync(installed);
}

function lacksDependencies(): boolean {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return Object.keys({ ...dependencies, ...devDependencies }).some(
    (name) => !existsSync(join(root, "node_modules", name)),
  );
}

function isBuildStale(): boolean {
  // A build with --no-packages or --no-shell lacks one of these files.
  const builtMs = Math.min(modifiedMs("dist/packages/client/package.json"), modifiedMs("dist/lib/tools/demo.js"));
  const sources = ["server", "operator", "tools"].flatMap(sourcePaths);
  return [...sources, "package-lock.json"].some((path) => modifiedMs(path) > builtMs);
}

/** Lists a folder of the checkout and everything in it, except for the site and its packages, which the build does not use. */
function sourcePaths(folder: string): readonly string[] {
  if (folder === join("tools", "site")) return [];
  const entries = readdirSync(join(root, folder), { withFileTypes: true });
  return [
    folder,
    ...entries.flatMap((entry) =>
      entry.isDirectory() ? sourcePaths(join(folder, entry.name)) : [join(folder, entry.name)],
    ),
  ];
}

/** Returns 0 if the checkout has no such path. */
function modifiedMs(path: string): number {
  return statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/**
 * Runs a program with the pinned Node first on the PATH, and exits if it fails. Its output goes to standard error,
 * because scripts read the standard output of `npm pack`.
 */
function run(program: string, ...args: readonly string[]): void {
  const env = { ...process.env, PATH: `${join(root, "node_modules/.bin")}${delimiter}${process.env["PATH"] ?? ""}` };
  const { status, error } = spawnSync(program, args, { cwd: root, env, stdio: ["ignore", 2, 2] });
  if (error !== undefined) console.error(`cannot run ${program}: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}
