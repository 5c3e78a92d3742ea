import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { startServer } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { Pod, type PodCluster } from "#/test/support/operator/pod.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

export const CLUSTER_UID = "7c0e1a52-93b4-4d6f-8a21-5e9f0c3d7b18";

/**
 * Starts the `etcd` program of the built source tree at `root` as a single-member cluster. Its data directory is `data`
 * in `folder`.
 */
export function startBuiltMember(
  root: string,
  folder = tempFolder(),
  ...flags: readonly string[]
): Promise<ClusterMember> {
  return startServer([join(root, "dist/bin/etcd")], join(folder, "data"), flags);
}

/** Runs a program of a built tree, and returns its output. */
export function runBuilt(root: string, program: string, ...args: readonly string[]): string {
  return execFileSync(join(root, "dist/bin", program), args, { encoding: "utf8", stdio: "pipe" });
}

/** Returns the settings for pods that run the `kvorum member` of a built tree. */
export function podCluster(root: string, { signer }: ManualOperator, folder = tempFolder()): PodCluster {
  const command = [join(root, "dist/bin/kvorum")];
  return { clusterUid: CLUSTER_UID, publicKey: signer.publicKey, folder, command };
}

/**
 * Starts `kvorum member` and sends it a permit, which is the operator's signed permission, to bootstrap a new cluster.
 */
export async function bootstrapPod(
  root: string,
  operator = new ManualOperator(CLUSTER_UID, () => []),
  folder?: string,
): Promise<Pod> {
  const pod = await Pod.create(podCluster(root, operator, folder), "x-0", "first");
  killAtEnd(pod.server);
  await pod.start();
  const { error } = await operator.offer(pod, operator.newPermit(pod));
  if (error !== "") throw new Error(`the pod refused its permit: ${error}`);
  await pod.reaches("Running");
  return pod;
}

export function killAtEnd(member: ClusterMember): void {
  atEnd(() => member.discard());
}
