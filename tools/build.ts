import { execFileSync } from "node:child_process";
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundle } from "./build/bundle.ts";
import { compileAhead } from "./build/compile-ahead.ts";
import { COMMANDS, directLauncher, launcher, SERVER_FOLDER, writeLaunchers } from "./build/launcher.ts";
import { repositoryRoot } from "./repository-root.ts";

/**
 * `npm run build`: compiles to dist/, and writes the executables to dist/bin and the client's npm package to
 * dist/packages/client. Pass options after `--`:
 *
 * - `--no-check` skips type checking, which halves the build time. `npm run check` also checks the types.
 * - `--no-packages` skips the client package.
 * - `--no-shell` builds for an image. The executables then need `node` on the PATH instead of a shell, and the demo is
 *   omitted.
 */
const isForImage = process.argv.includes("--no-shell");
const dist = join(repositoryRoot, "dist");
/** The build is written here and then renamed, so that a failed build leaves the last good one in place. */
const stagingFolder = join(repositoryRoot, "dist.new");

rmSync(stagingFolder, { recursive: true, force: true });
const flags = process.argv.includes("--no-check") ? ["--noCheck"] : [];
execFileSync(
  join(repositoryRoot, "node_modules/.bin/tsc"),
  ["-p", "tsconfig.build.json", "--outDir", stagingFolder, ...flags],
  {
    cwd: repositoryRoot,
    stdio: "inherit",
  },
);
// The generated code is JavaScript, which the compiler does not copy.
cpSync(join(repositoryRoot, "server/lib/proto/gen"), join(stagingFolder, "server/lib/proto/gen"), { recursive: true });
if (!process.argv.includes("--no-packages")) {
  const { buildClientPackage } = await import("./build/client-package.ts");
  buildClientPackage(join(stagingFolder, "packages/client"), flags);
}
await bundle(stagingFolder, { withTools: !isForImage });
await compileAhead(join(stagingFolder, SERVER_FOLDER)).catch((error: unknown) => {
  console.warn(`continuing without bytecode, so members will start more slowly: ${(error as Error).message}`);
});
writeLaunchers(stagingFolder, isForImage ? directLauncher : launcher);
rmSync(dist, { recursive: true, force: true });
renameSync(stagingFolder, dist);
console.log(
  `built ${Object.keys(COMMANDS)
    .map((command) => join("dist/bin", command))
    .join(", ")}`,
);
