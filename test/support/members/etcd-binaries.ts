import { execFileSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "#/tools/cache-folder.ts";

/**
 * Returns the path of a real etcd binary, from $KVORUM_ETCD_BIN or the cache. Throws a clear error if it is missing.
 */
export function etcdBinary(name: "etcd" | "etcdctl" | "etcdutl"): string {
  const folder = process.env["KVORUM_ETCD_BIN"] ?? join(cacheFolder(), "bin");
  const path = join(folder, name);
  try {
    accessSync(path, constants.X_OK);
  } catch (error) {
    throw new Error(`real ${name} is needed at ${path}; set KVORUM_ETCD_BIN to the folder that holds it`, {
      cause: error,
    });
  }
  return path;
}

/** Runs a program to completion and returns its output. If it fails, the error includes its standard error. */
export function run(program: string, args: readonly string[], options: { readonly input?: string } = {}): string {
  return execFileSync(program, args, { encoding: "utf8", maxBuffer: 1 << 28, stdio: "pipe", ...options });
}
