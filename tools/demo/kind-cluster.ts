import { spawnSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { describeOldProgram, type OldestVersion } from "../programs/old-program.ts";
import { runCommand } from "./shell.ts";

const NAME = "kvorum-demo";
const KIND = { displayName: "kind", path: "kind" };
const CHECK_TIMEOUT_MS = 20_000;
const PREREQUISITES = [
  ["kind", ["version"], "kind is not installed"],
  ["docker", ["info"], "the Docker engine does not respond"],
  ["docker", ["buildx", "version"], "Docker lacks buildx, which builds the image"],
] as const;
const OLDEST_KIND: OldestVersion = { command: ["kind", "version"], version: "0.21", feature: "Kubernetes 1.29" };

/**
 * A separate kubeconfig for the demo, so that the user's current context does not change. The file exists whenever the
 * cluster might exist.
 */
export const kindKubeconfig = join(cacheFolder(), "kind-kubeconfig");
const CLUSTER_FLAGS = [`--name=${NAME}`, `--kubeconfig=${kindKubeconfig}`] as const;

/** Returns the reason why kind cannot create a cluster on this machine, or undefined if it can. */
export function findKindProblem(): string | undefined {
  const options = { stdio: "ignore", timeout: CHECK_TIMEOUT_MS } as const;
  const missing = PREREQUISITES.find(([program, args]) => spawnSync(program, args, options).status !== 0);
  return missing?.[2] ?? describeOldProgram(OLDEST_KIND);
}

/** Creates the demo's cluster, or reuses the one from an earlier run. Returns the name of its context. */
export async function kindUp(): Promise<string> {
  mkdirSync(cacheFolder(), { recursive: true });
  appendFileSync(kindKubeconfig, "", { mode: 0o600 });
  const exists = (await runCommand(KIND, ["get", "clusters"], { show: "never" })).split("\n").includes(NAME);
  await runCommand(
    KIND,
    exists ? ["export", "kubeconfig", ...CLUSTER_FLAGS] : ["create", "cluster", ...CLUSTER_FLAGS, "--wait=5m"],
    { show: "command" },
  );
  return `kind-${NAME}`;
}

/** Deletes the demo's cluster. Returns false if the demo has not created one. */
export async function kindDown(): Promise<boolean> {
  if (!existsSync(kindKubeconfig)) return false;
  await runCommand(KIND, ["delete", "cluster", ...CLUSTER_FLAGS]);
  rmSync(kindKubeconfig, { force: true });
  return true;
}
