import { spawnSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { type } from "./shell.ts";

const NAME = "kvorum-demo";
const KIND = { shown: "kind", path: "kind" };
const ANSWER_LIMIT_MS = 20_000;
const NEEDS = [
  ["kind", ["version"], "kind is not installed"],
  ["docker", ["info"], "the Docker engine does not respond"],
  ["docker", ["buildx", "version"], "Docker lacks buildx, which builds the image"],
] as const;

/** The demo's own, so that the user's current context stays as it is. It is there as long as the cluster may be. */
export const kindKubeconfig = join(cacheFolder(), "kind-kubeconfig");
const CLUSTER = [`--name=${NAME}`, `--kubeconfig=${kindKubeconfig}`] as const;

/** Why kind cannot make a cluster here, if it cannot. */
export function kindObstacle(): string | undefined {
  const options = { stdio: "ignore", timeout: ANSWER_LIMIT_MS } as const;
  return NEEDS.find(([program, args]) => spawnSync(program, args, options).status !== 0)?.[2];
}

/** Makes the demo's cluster, or takes that of an earlier run; gives its context. */
export async function kindUp(): Promise<string> {
  mkdirSync(cacheFolder(), { recursive: true });
  appendFileSync(kindKubeconfig, "", { mode: 0o600 });
  const isThere = (await type(KIND, ["get", "clusters"], { isQuiet: true })).split("\n").includes(NAME);
  await type(KIND, isThere ? ["export", "kubeconfig", ...CLUSTER] : ["create", "cluster", ...CLUSTER, "--wait=5m"]);
  return `kind-${NAME}`;
}

/** Deletes the demo's cluster; false if the demo has made none. */
export async function kindDown(): Promise<boolean> {
  if (!existsSync(kindKubeconfig)) return false;
  await type(KIND, ["delete", "cluster", ...CLUSTER]);
  rmSync(kindKubeconfig, { force: true });
  return true;
}
