import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { PluginError } from "../plugin-error.ts";

/** The possible paths of the script that fetches the pinned etcdctl: beside the bundle, or in a checkout. */
const FETCH_SCRIPT_PATHS = ["./tools/pinned-etcdctl.js", "../../../tools/pinned-etcdctl.ts"];

/**
 * Returns the path of etcdctl. It prefers an etcdctl on the PATH, and otherwise uses the pinned version, which is
 * downloaded once.
 */
export function etcdctlPath(): string {
  const folders = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== "");
  return folders.map((folder) => join(folder, "etcdctl")).find(isExecutable) ?? pinnedEtcdctl();
}

function pinnedEtcdctl(): string {
  const fetchScript = FETCH_SCRIPT_PATHS.map((path) => fileURLToPath(new URL(path, import.meta.url))).find(existsSync);
  const fetchResult =
    fetchScript === undefined
      ? undefined
      : spawnSync(process.execPath, [fetchScript], { stdio: ["ignore", "pipe", "inherit"], encoding: "utf8" });
  if (fetchResult?.status === 0) return fetchResult.stdout.trim();
  throw new PluginError("etcdctl is not on the PATH, and could not be fetched: install it from etcd's release");
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
