import { KV, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes, details } from "#/test/support/clients/etcd-client.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { fillDisk, leaveInodes, removeFiller, mount } from "./small-disk.ts";
import { putEach } from "./put-each.ts";

const DISK_MIB = 512;
const KEYS = 6000;
const VALUE = "v".repeat(16 * 1024);
const DEFRAGMENT_TIMEOUT_MS = 120_000;

/** Checks that a defragmentation that runs out of disk space returns an error, and that the member keeps running. */
export async function checkDefragmentOnFullDisk(cluster: Cluster, verdicts: Verdicts): Promise<void> {
  const label = "a defragmentation on a full disk";
  const member = cluster.member(0);
  mount(member, DISK_MIB);
  await cluster.start();
  await putKeys(member, 1);
  // Value files without garbage need no space to be defragmented.
  await makeGarbage(member);
  for (const leaveMib of [4, 1, 0]) {
    await flush(member);
    fillDisk(member, leaveMib);
    const result = await defragment(member);
    const freeSpace = `${String(leaveMib)} MiB left`;
    verdicts.check(result !== "done", `${label}, ${freeSpace}: the caller gets an error: ${result}`);
    await member.client.put(`after-${String(leaveMib)}`, VALUE);
    verdicts.check(member.isRunning, `${label}, ${freeSpace}: the member keeps running and accepts writes`);
    removeFiller(member);
  }
  await flush(member);
  leaveInodes(member, 1);
  const result = await defragment(member);
  verdicts.check(
    result !== "done" && member.isRunning,
    `${label}, one inode left: the member keeps running: ${result}`,
  );
  leaveInodes(member, 10_000);
  const retried = await defragment(member);
  verdicts.check(retried === "done", `${label}: it succeeds once space is freed: ${retried}`);
  await member.kill();
  await cluster.start();
  const { count } = await member.client.range({ key: bytes("\0"), rangeEnd: bytes("\0"), countOnly: true }, 30_000);
  verdicts.check(Number(count) === KEYS + 3, `${label}: every key exists after a restart: ${String(count)}`);
}

async function defragment(member: ClusterMember): Promise<string> {
  return member.client.call(Maintenance.method.defragment, {}, DEFRAGMENT_TIMEOUT_MS).then(
    () => "done",
    (error: unknown) => details(error),
  );
}

/** Makes the member write its applied changes to the store, so that only the defragmentation meets the full disk. */
async function flush({ client }: ClusterMember): Promise<void> {
  await client.hashKv(0n, DEFRAGMENT_TIMEOUT_MS);
}

async function makeGarbage(member: ClusterMember): Promise<void> {
  await putKeys(member, 2);
  const { header } = await member.client.status();
  await member.client.call(KV.method.compact, { revision: header?.revision, physical: true }, DEFRAGMENT_TIMEOUT_MS);
}

/** Writes every `step`th key. */
async function putKeys(member: ClusterMember, step: number): Promise<void> {
  await putEach(member, Math.ceil(KEYS / step), (number) => `key${String(step * number)}`, VALUE);
}
