import { spawnSync } from "node:child_process";
import { chmodSync, cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { rootCertificates } from "node:tls";
import { NODE_VERSION } from "./pinned-node.ts";
import { repositoryRoot } from "../repository-root.ts";

/**
 * `node tools/build/runtime-root.ts FOLDER`: copies the system files that Node needs into a folder, under their original
 * paths. The folder becomes the root of an image that has no shell and no system packages.
 */
const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("usage: node tools/build/runtime-root.ts FOLDER");
// The TLS code uses private APIs of Node, so an image must contain exactly the tested version.
if (process.versions.node !== NODE_VERSION)
  throw new Error(
    `the base image has Node.js ${process.versions.node}: choose one with ${NODE_VERSION} (--build-arg BASE=…)`,
  );

/** `env` is needed to start Node with several flags, which a `#!` line cannot do by itself. */
const ENV = "/usr/bin/env";
if (spawnSync(ENV, ["-S", `${process.execPath} --version`]).status !== 0)
  throw new Error(
    `the base image's ${ENV} lacks -S, as BusyBox's in Alpine does: choose one with GNU coreutils (--build-arg BASE=…)`,
  );

const PROGRAMS = [process.execPath, ENV];
const CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt";
/** The name resolution settings and the system's CA certificates. They are copied only if they exist. */
const SETTINGS = ["/etc/nsswitch.conf", "/etc/protocols", "/etc/services", CA_BUNDLE];

// Load the native modules, so that the report below includes their shared libraries.
createRequire(import.meta.url)("leveldown");
try {
  createRequire(import.meta.url)("@node-rs/crc32");
} catch {
  console.warn("@node-rs/crc32 has no binary for this platform, so members will compute checksums in JavaScript");
}
const { sharedObjects } = process.report.getReport() as unknown as { readonly sharedObjects: readonly string[] };
const modules = join(repositoryRoot, "node_modules/");
// The report lists Node itself and the kernel's vDSO without a path.
const libraries = sharedObjects.filter((path) => path.startsWith("/") && !path.startsWith(modules));

for (const path of new Set([...PROGRAMS, ...libraries, ...SETTINGS.filter((file) => existsSync(file))]))
  cpSync(path, join(folder, path), { recursive: true, dereference: true });
// Node's slim images have no bundle. Node has a list of its own, but etcdctl does not.
if (!existsSync(CA_BUNDLE)) {
  mkdirSync(dirname(join(folder, CA_BUNDLE)), { recursive: true });
  writeFileSync(join(folder, CA_BUNDLE), `${rootCertificates.join("\n")}\n`);
}
// Some distributions name these paths of etcd's image in their manifests.
mkdirSync(join(folder, "usr/local/bin"), { recursive: true });
for (const command of ["etcd", "etcdctl", "etcdutl"])
  symlinkSync(`/kvorum/dist/bin/${command}`, join(folder, "usr/local/bin", command));
mkdirSync(join(folder, "tmp"), { recursive: true });
// Make it world-writable, regardless of the umask.
chmodSync(join(folder, "tmp"), 0o1777);
