import { execFileSync } from "node:child_process";
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundle, bundleTools } from "./bundle.ts";
import { compileAhead } from "./compile-ahead.ts";
import { COMMANDS, directLauncher, launcher, SERVER_FOLDER, writeLaunchers } from "./launcher.ts";
import { repositoryRoot } from "./repository-root.ts";

/**
 * `npm run build`: compiles to dist/, writes the executables to dist/bin, and the npm package for clients to
 * dist/packages/client. With `-- --no-check` types are not checked, in half the time: `npm run check` does that too. With
 * `-- --no-packages` the client package is left out. `-- --no-shell` builds for an image: the executables need a `node` on the PATH
 * instead of a shell, and the demo is left out.
 */
const isForImage = process.argv.includes("--no-shell");
const dist = join(repositoryRoot, "dist");
/** Built beside and renamed: a build that fails leaves the last good one in place. */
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
// Generated code is JavaScript already, which the compiler does not copy.
cpSync(join(repositoryRoot, "server/proto/gen"), join(stagingFolder, "server/proto/gen"), { recursive: true });
if (!process.argv.includes("--no-packages")) {
  const { buildClientPackage } = await import("./client-package.ts");
  buildClientPackage(join(stagingFolder, "packages/client"), flags);
}
await bundle(stagingFolder);
if (!isForImage) await bundleTools(stagingFolder);
await compileAhead(join(stagingFolder, SERVER_FOLDER)).catch((error: unknown) => {
  console.warn(`going on without bytecode, so members will start more slowly: ${(error as Error).message}`);
});
writeLaunchers(stagingFolder, isForImage ? directLauncher : launcher);
rmSync(dist, { recursive: true, force: true });
renameSync(stagingFolder, dist);
console.log(
  `built ${Object.keys(COMMANDS)
    .map((command) => join("dist/bin", command))
    .join(", ")}`,
);
