import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { parseNumber, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";

const values = suiteCommand(
  "store-copy",
  `Copies member/snap/db of a running member with "cp -a" at several rates of writes, and restores each copy. A copy must
be refused, or have the member's hash at a revision that is at most a second older than the copy.`,
)
  .option("--keys <n>", "keys of 1 KiB that the store has at first", parseNumber, 100_000)
  .option("--copies <n>", "copies at each rate", parseNumber, 20)
  .option("--value-bytes <n>", "size of the values that are written meanwhile", parseNumber, 1024)
  .parse()
  .opts();

const RATES = [100, 1000, 5000];
const ETCDUTL = join(repositoryRoot, "dist/bin/etcdutl");
const run = promisify(execFile);

interface Copy {
  readonly path: string;
  /** The member's revision a second before the copy began. */
  readonly minRevision: bigint;
}

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  for (const rate of RATES) {
    const cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1, flags: [] });
    try {
      await cluster.start();
      const member = cluster.member(0);
      await fillKeys(member.client, values.keys);
      const outcomes = [];
      for (const copy of await copyUnderLoad(member, rate)) outcomes.push(await restore(member, copy));
      const count = (outcome: string) => outcomes.filter((other) => other === outcome).length;
      verdicts.check(
        count("wrong") === 0,
        `${rate} puts per second: ${count("restored")} copies restore, ${count("refused")} are refused, ${count("wrong")} are wrong`,
      );
    } finally {
      await cluster.destroy();
    }
  }
});

async function copyUnderLoad({ client, dataDir, folder }: ClusterMember, perSecond: number): Promise<readonly Copy[]> {
  const load = new WriteLoad({ endpoints: () => [client], perSecond, prefix: "load", valueBytes: values.valueBytes });
  load.start();
  const copies: Copy[] = [];
  while (copies.length < values.copies) {
    const { header } = await client.status();
    await sleep(1000);
    const path = join(folder, `copy-${copies.length}`);
    // cp fails if a file disappears. A script may ignore that, so such a copy is restored too.
    await run("cp", ["-a", join(dataDir, "member/snap/db"), path]).catch(() => undefined);
    copies.push({ path, minRevision: header!.revision });
  }
  await load.stop();
  return copies;
}

async function restore({ client }: ClusterMember, { path, minRevision }: Copy): Promise<string> {
  const target = `${path}.etcd`;
  try {
    const failure = await run(ETCDUTL, ["snapshot", "restore", path, "--skip-hash-check", `--data-dir=${target}`]).then(
      () => undefined,
      (error: Error) => error.message,
    );
    if (failure?.includes("is an incomplete or damaged copy")) return "refused";
    if (failure !== undefined) throw new Error(failure);
    const { hash, hashRevision } = JSON.parse((await run(ETCDUTL, ["hashkv", target, "-w", "json"])).stdout);
    const original = await client.hashKv(BigInt(hashRevision), 60_000);
    return original.hash === hash && hashRevision >= minRevision ? "restored" : "wrong";
  } finally {
    for (const folder of [path, target]) rmSync(folder, { recursive: true, force: true });
  }
}
