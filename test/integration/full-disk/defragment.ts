import { Maintenance } from "../../../server/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "../../support/cluster.ts";
import { bytes, details } from "../../support/etcd-client.ts";
import type { Verdicts } from "../../support/verdicts.ts";
import { fillDisk, leaveInodes, removeFiller, mount } from "./small-disk.ts";

const DISK_MIB = 512;
const KEYS = 6000;
const VALUE = "v".repeat(16 * 1024);
const WRITERS = 16;
const DEFRAGMENT_TIMEOUT_MS = 120_000;

/** Checks that a defragmentation that runs out of disk space returns an error, and that the member keeps running. */
export async function checkDefragmentOnFullDisk(cluster: Cluster, verdicts: Verdicts): Promise<void> {
  const label = "a defragmentation on a full disk";
  const member = cluster.member(0);
  mount(member, DISK_MIB);
  await cluster.start();
  await putAll(member);
  for (const leaveMib of [4, 1, 0]) {
    fillDisk(member, leaveMib);
    const result = await defragment(member);
    const freeSpace = `${String(leaveMib)} MiB left`;
    verdicts.check(result !== "done", `${label}, ${freeSpace}: the caller gets an error: ${result}`);
    await member.client.put(`after-${String(leaveMib)}`, VALUE);
    verdicts.check(member.isRunning, `${label}, ${freeSpace}: the member keeps running and accepts writes`);
    removeFiller(member);
  }
  leaveInodes(member, 1);
  const result = await defragment(member);
  verdicts.check(
    result !== "done" && member.isRunning,
    `${label}, one inode left: the member keeps running: ${result}`,
  );
  leaveInodes(member, 10_000);
  verdicts.check((await defragment(member)) === "done", `${label}: it succeeds once space is freed`);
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

async function putAll({ client }: ClusterMember): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < KEYS) await client.put(`key${String(next++)}`, VALUE, 30_000);
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}
