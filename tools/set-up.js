// Prepares a fresh clone, so that `npm test`, `npm run demo` and `npm run cluster` need no command before them.
// This file runs on the user's own Node, 20 or newer.
//
//   node tools/set-up.js             installs the dependencies if any is missing
//   node tools/set-up.js --build     also builds, if a source is newer than dist/
//   node tools/set-up.js --rebuild   also builds
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
// `npm install --global` from a git URL passes its settings on. They are not meant for the installation in this folder.
const OWN_FOLDER = ["--global=false", "--location=project", `--prefix=${root}`, "--dry-run=false"];

if (lacksDependencies()) {
  console.error("installing the dependencies (npm ci)");
  run("npm", "ci", ...OWN_FOLDER, "--include=dev", "--include=optional", "--ignore-scripts", "--no-audit", "--no-fund");
}
if (process.argv.includes("--rebuild") || (process.argv.includes("--build") && isBuildStale())) {
  console.error("building Kvorum");
  run("node", "tools/build.ts", "--no-check");
}

/** @returns {boolean} */
function lacksDependencies() {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  return Object.keys({ ...dependencies, ...devDependencies }).some(
    (name) => !existsSync(join(root, "node_modules", name)),
  );
}

/** @returns {boolean} */
function isBuildStale() {
  const builtMs = statSync(join(root, "dist/bin/kvorum"), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return ["server", "operator", "tools"].some((folder) =>
    readdirSync(join(root, folder), { recursive: true }).some(
      (file) => statSync(join(root, folder, file)).mtimeMs > builtMs,
    ),
  );
}

/**
 * Runs a program with the pinned Node first on the PATH, and exits if it fails. Its output goes to standard error,
 * because scripts read the standard output of `npm pack`.
 * @param {string} program
 * @param {...string} args
 */
function run(program, ...args) {
  const env = { ...process.env, PATH: `${join(root, "node_modules/.bin")}${delimiter}${process.env.PATH}` };
  const { status, error } = spawnSync(program, args, { cwd: root, env, stdio: ["ignore", 2, 2] });
  if (error !== undefined) console.error(`cannot run ${program}: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}
