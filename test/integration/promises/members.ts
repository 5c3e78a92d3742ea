import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { ClusterMember } from "../../support/members/cluster.ts";
import { freePorts } from "../../support/network/free-ports.ts";
import { ManualOperator } from "../../support/operator/manual-operator.ts";
import { atEnd } from "../../support/harness/lifetime.ts";
import { Pod, type PodCluster } from "../../support/operator/pod.ts";
import { tempFolder } from "../../support/harness/temp-folder.ts";

export const CLUSTER_UID = "7c0e1a52-93b4-4d6f-8a21-5e9f0c3d7b18";

/**
 * Starts the `etcd` program of the built source tree at `root` as a single-member cluster. Its data directory is `data`
 * in `folder`.
 */
export async function startBuiltMember(
  root: string,
  folder = tempFolder(),
  ...flags: readonly string[]
): Promise<ClusterMember> {
  const [clientUrl = "", peerUrl = ""] = (await freePorts(2)).map((port) => `http://127.0.0.1:${String(port)}`);
  const command = [
    join(root, "dist/bin/etcd"),
    `--data-dir=${join(folder, "data")}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    ...flags,
  ];
  const member = new ClusterMember({ name: "default", folder, clientUrl, peerUrl, listenPeerUrl: peerUrl, command });
  killAtEnd(member);
  member.start();
  await member.ready();
  return member;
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
  atEnd(async () => {
    member.client.close();
    await member.kill();
  });
}
