import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundle, SERVER_FOLDER } from "./bundle.ts";
import { compileAhead } from "./compile-ahead.ts";
import { directLauncher, launcher, NODE_FLAGS, OPERATOR_NODE_FLAGS } from "./launcher.ts";
import { repositoryRoot } from "./repository-root.ts";

/**
 * `npm run build`: compiles to dist/, writes the executables to dist/bin, and the npm package for clients to
 * dist/packages/client. With `-- --no-check` types are not checked, in half the time: `npm run check` does that too. With
 * `-- --no-packages` there are only the executables, and with `-- --no-shell` these need a `node` on the PATH instead of a shell: for an image.
 */
const dist = join(repositoryRoot, "dist");
/** Built beside and renamed: a build that fails leaves the last good one in place. */
const fresh = join(repositoryRoot, "dist.new");
/** Each executable and what it runs. */
const COMMANDS = {
  etcd: `${SERVER_FOLDER}/start-etcd.js`,
  etcdutl: `${SERVER_FOLDER}/etcdutl.js`,
  kvorum: `${SERVER_FOLDER}/start-kvorum.js`,
  "kvorum-operator": "lib/kvorum-operator.js",
} as const;

rmSync(fresh, { recursive: true, force: true });
const flags = process.argv.includes("--no-check") ? ["--noCheck"] : [];
execFileSync(
  join(repositoryRoot, "node_modules/.bin/tsc"),
  ["-p", "tsconfig.build.json", "--outDir", fresh, ...flags],
  {
    cwd: repositoryRoot,
    stdio: "inherit",
  },
);
// Generated code is JavaScript already, which the compiler does not copy.
cpSync(join(repositoryRoot, "server/proto/gen"), join(fresh, "server/proto/gen"), { recursive: true });
if (!process.argv.includes("--no-packages")) {
  const { buildClientPackage } = await import("./client-package.ts");
  buildClientPackage(join(fresh, "packages/client"), flags);
}
await bundle(fresh);
await compileAhead(join(fresh, SERVER_FOLDER)).catch((error: unknown) => {
  console.warn(`going on without bytecode, so members will start more slowly: ${(error as Error).message}`);
});
mkdirSync(join(fresh, "bin"), { recursive: true });
const launch = process.argv.includes("--no-shell") ? directLauncher : launcher;
for (const [command, main] of Object.entries(COMMANDS)) {
  const path = join(fresh, "bin", command);
  writeFileSync(path, launch(main, command === "kvorum-operator" ? OPERATOR_NODE_FLAGS : NODE_FLAGS));
  chmodSync(path, 0o755);
}
rmSync(dist, { recursive: true, force: true });
renameSync(fresh, dist);
console.log(
  `built ${Object.keys(COMMANDS)
    .map((command) => join("dist/bin", command))
    .join(", ")}`,
);
