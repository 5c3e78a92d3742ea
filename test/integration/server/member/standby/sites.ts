import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect } from "vitest";
import { hexId } from "#/server/lib/base/ids.ts";
import { Membership } from "#/server/lib/proto/gen/kvorum_membership_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { ManualOperator } from "#/test/support/operator/manual-operator.ts";
import { kvorumCommand, Pod, type PodCluster } from "#/test/support/operator/pod.ts";
import { killAtEnd } from "#/test/integration/promises/members.ts";

/** One incarnation of an EtcdCluster, with an operator that the test drives by hand. */
export class Site {
  readonly pods: Pod[] = [];
  readonly operator: ManualOperator;
  readonly cluster: PodCluster;

  /** `program` is a name that `kvorumCommand` accepts. `folder` holds the volumes. */
  constructor(clusterUid: string, flags: readonly string[] = [], program = "kvorum", folder = tempFolder()) {
    this.operator = new ManualOperator(clusterUid, () => this.pods.filter(({ server }) => server.isRunning));
    const { publicKey } = this.operator.signer;
    const command = [...kvorumCommand(program)];
    this.cluster = { clusterUid, publicKey, folder, command, flags };
  }

  /** Starts a pod on an empty volume. */
  async startPod(name: string): Promise<Pod> {
    return this.#adopt(await Pod.create(this.cluster, name, "first")).start();
  }

  /** Returns a pod of this incarnation on another pod's volume. It has not started. */
  takeVolume(pod: Pod, overrides: Parameters<Pod["recreated"]>[0] = {}): Pod {
    return this.#adopt(pod.recreated({ cluster: this.cluster, ...overrides }));
  }

  async bootstrap(name: string): Promise<Pod> {
    const pod = await this.startPod(name);
    await this.operator.offer(pod, this.operator.newPermit(pod));
    await pod.reaches("Running");
    return pod;
  }

  /** Starts a pod of this site as a member of the primary's standby. */
  async joinAsStandby(name: string, primary: Site): Promise<Pod> {
    const pod = await this.startPod(name);
    const added = await primary.operator.callAnyPod("a member of the standby is added", (client) =>
      client.call(Membership.method.addStandby, { peerUrls: [pod.server.peerUrl] }),
    );
    const { clusterUid } = this.cluster;
    const permit = await primary.operator.joinPermit(pod, added?.member?.ID ?? 0n, { clusterUid, token: clusterUid });
    expect(await this.operator.offer(pod, permit)).toMatchObject({ status: 200 });
    expect(await pod.reaches("Running")).toMatchObject({ memberId: hexId(added?.member?.ID ?? 0n) });
    return pod;
  }

  /** Asks a waiting pod to promote the member on its volume, and returns the result. */
  async promote(pod: Pod, seenRevision = 0) {
    const { memberId, etcdClusterId } = await pod.identity();
    expect(await pod.post("promote", { memberId, etcdClusterId, bumpRevision: BUMP, seenRevision })).toEqual(ACCEPTED);
    await expect.poll(async () => (await pod.identity()).promotion?.state).not.toBe("Running");
    return (await pod.identity()).promotion;
  }

  /** Starts the member that a promotion has prepared. */
  async permitRestore(pod: Pod): Promise<void> {
    expect(await this.operator.offer(pod, this.operator.newPermit(pod, { mode: "Restore" }))).toEqual(ACCEPTED);
    await pod.reaches("Running");
  }

  #adopt(pod: Pod): Pod {
    killAtEnd(pod.server);
    this.pods.push(pod);
    return pod;
  }
}

export const BUMP = 1_000_000_000;
export const ACCEPTED = { status: 200, error: "" };

/** Reads all keys from the member's own data. */
export async function localKeys({ server }: Pick<Pod, "server">) {
  const { kvs } = await server.client.range({ key: bytes("\0"), rangeEnd: bytes("\0"), serializable: true }, 10_000);
  return kvs.map(({ key, value, modRevision, createRevision, version, lease }) => ({
    key: Buffer.from(key).toString(),
    value: sha256(value),
    revisions: [modRevision, createRevision, version],
    lease,
  }));
}

/** Returns the hash of every file below a folder, by its relative path. */
export function fileHashes(folder: string): Readonly<Record<string, string>> {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [relative(folder, path), sha256(readFileSync(path))]));
}

function sha256(data: Uint8Array): string {
  return createHash("sha256").update(data).digest("hex");
}
