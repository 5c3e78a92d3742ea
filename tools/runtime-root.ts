import { chmodSync, cpSync, existsSync, mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { NODE_VERSION } from "./pinned-node.ts";
import { repositoryRoot } from "./repository-root.ts";

/**
 * `node tools/runtime-root.ts FOLDER`: copies what Node needs of the machine that this runs on to a folder, under the same paths, for an
 * image without a shell and without packages.
 */
const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("say which folder: node tools/runtime-root.ts FOLDER");
// The TLS code uses private APIs of Node, so only the tested version may go into an image.
if (process.versions.node !== NODE_VERSION)
  throw new Error(
    `the base image has Node.js ${process.versions.node}: choose one with ${NODE_VERSION} (--build-arg BASE=…)`,
  );

/** `env` starts Node with several flags, which the first line of a script alone cannot. */
const PROGRAMS = [process.execPath, "/usr/bin/env"];
/** What resolves names, and whom the system trusts, where it says so. */
const SETTINGS = ["/etc/nsswitch.conf", "/etc/protocols", "/etc/services", "/etc/ssl/certs/ca-certificates.crt"];

// Its libraries are loaded then, too.
createRequire(import.meta.url)("leveldown");
try {
  createRequire(import.meta.url)("@node-rs/crc32");
} catch {
  console.warn("@node-rs/crc32 has no binary for this platform, so members will compute checksums in JavaScript");
}
const { sharedObjects } = process.report.getReport() as unknown as { readonly sharedObjects: readonly string[] };
const modules = join(repositoryRoot, "node_modules/");
// Node itself stands among them without a path, and so does what the kernel brings.
const libraries = sharedObjects.filter((path) => path.startsWith("/") && !path.startsWith(modules));

for (const path of new Set([...PROGRAMS, ...libraries, ...SETTINGS.filter((file) => existsSync(file))]))
  cpSync(path, join(folder, path), { recursive: true, dereference: true });
mkdirSync(join(folder, "tmp"), { recursive: true });
// For everybody, whatever the umask is.
chmodSync(join(folder, "tmp"), 0o1777);
