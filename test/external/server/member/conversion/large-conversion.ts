import { execFileSync } from "node:child_process";
import { must } from "#/server/lib/base/assert.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { filledKey } from "#/test/support/clients/fill-keys.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { convertBack, memberSites, startAt } from "#/test/support/members/member-site.ts";

const VALUE_BYTES = 6000;
const KEYS = 333_400;
const KEYS_PER_TXN = 100;
const WRITERS = 4;
const LIMIT_MIB = 512;
const TARGET_SECONDS = 60;
/** A snapshot follows every 10,000 puts, as with etcd's default and one put for each entry. */
const FLAGS = [
  `--quota-backend-bytes=${String(8 * 1024 ** 3)}`,
  `--snapshot-count=${String(10_000 / KEYS_PER_TXN)}`,
  "--snapshot-catchup-entries=50",
];

/** Times both conversions of 2 GB under a memory limit, each with its input out of the page cache. */
export async function checkLargeConversion(folder: string, verdicts: Verdicts): Promise<void> {
  using cgroup = new MemoryCgroup(LIMIT_MIB);
  const site = must((await memberSites(1, FLAGS))[0]);
  const etcd = startAt(site, folder, serverBinary("etcd").command);
  await etcd.ready();
  await fill(etcd);
  const hash = await hashAndStop(etcd);
  const time = async (description: string, work: () => unknown): Promise<void> => {
    execFileSync("find", [
      folder,
      "-type",
      "f",
      "-exec",
      "dd",
      "if={}",
      "iflag=nocache",
      "count=0",
      "status=none",
      ";",
    ]);
    const startMs = performance.now();
    await work();
    const seconds = (performance.now() - startMs) / 1000;
    verdicts.checkFigure(
      seconds <= TARGET_SECONDS,
      `${description}: ${seconds.toFixed(1)} s (target ${String(TARGET_SECONDS)} s)`,
    );
  };
  let kvorum: ClusterMember | undefined;
  await time(`Kvorum converts 2 GB and serves clients, within ${String(LIMIT_MIB)} MiB`, () => {
    kvorum = startAt(site, folder, [...cgroup.wrapper, ...serverBinary("kvorum").command]);
    return kvorum.ready(600_000);
  });
  verdicts.check((await hashAndStop(must(kvorum))) === hash, `Kvorum has etcd's hash, ${hash}`);
  await time(`convert-to-etcd converts 2 GB, within ${String(LIMIT_MIB)} MiB`, () => {
    const { status, stderr } = convertBack(folder, cgroup.wrapper);
    if (status !== 0) throw new Error(`the way back failed: ${stderr}`);
  });
  const returned = startAt(site, folder, serverBinary("etcd").command);
  await returned.ready(600_000);
  verdicts.check((await hashAndStop(returned)) === hash, "etcd has the same hash after the way back");
}

async function fill({ client }: ClusterMember): Promise<void> {
  const writer = async (_: unknown, place: number): Promise<void> => {
    for (let from = place * KEYS_PER_TXN; from < KEYS; from += WRITERS * KEYS_PER_TXN) {
      const success = Array.from({ length: KEYS_PER_TXN }, (_unused, n) => ({
        request: {
          case: "requestPut" as const,
          value: { key: filledKey(from + n), value: Buffer.alloc(VALUE_BYTES, String(from + n)) },
        },
      }));
      await client.call(KV.method.txn, { success }, 60_000);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

async function hashAndStop(member: ClusterMember): Promise<string> {
  const { hash, header } = await member.client.hashKv(0n, 300_000);
  await member.stop();
  await member.discard();
  return `${String(hash)} at revision ${String(header?.revision)}`;
}
