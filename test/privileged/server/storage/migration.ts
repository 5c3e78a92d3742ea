import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { BEFORE_FORMAT_4 } from "#/test/integration/promises/releases.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { fillDisk, mount, removeFiller, unmountAll } from "./full-disk/small-disk.ts";

const values = suiteCommand(
  "migration",
  `An older release fills a sole member. The current build then migrates its data directory under writes, while the suite kills
it at random moments, or fills its disk (a tmpfs, so this needs root). The member must end with its old hash and every
acknowledged write, and must report no damage.`,
)
  .option("--keys <n>", "keys of 1 KiB that the older release writes", parseNumber, 30_000)
  .addOption(seedOption("chooses the moments"))
  .parse()
  .opts();

const DISK_MIB = 1024;
const MAX_ROUNDS = 200;
const random = seededRandom(values.seed);
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  await ensureReleaseBuilt(BEFORE_FORMAT_4);
  await checkMigration("kill -9", async (member) => {
    member.start();
    // Some kills come before the member serves, while it moves its store.
    if (random.below(4) > 0) await member.ready();
    await sleep(random.below(600));
    await member.kill();
  });
  await checkMigration("a full disk", async (member, round) => {
    if (round < 3) fillDisk(member, round * 4);
    member.start();
    await member.ready().catch(() => undefined);
    await sleep(random.below(1000));
    if (round >= 3) fillDisk(member, random.below(3));
    await sleep(500);
    await member.stop();
    removeFiller(member);
  });
});

async function checkMigration(label: string, interrupt: (member: ClusterMember, round: number) => Promise<void>) {
  const binary = { name: "kvorum", command: [join(releaseFolder(BEFORE_FORMAT_4), "dist/bin/etcd")] };
  const cluster = await Cluster.create({
    binary,
    size: 1,
    flags: ["--election-timeout=100", "--heartbeat-interval=20"],
  });
  const member = cluster.member(0);
  const load = new WriteLoad({ endpoints: () => [member.client], perSecond: 100, prefix: "load", valueBytes: 100 });
  try {
    mount(member, DISK_MIB);
    await cluster.start();
    await fillKeys(member.client, values.keys);
    await fillKeys(member.client, values.keys / 10);
    const { revision } = (await member.client.status()).header!;
    await member.client.call(KV.method.compact, { revision: revision - 50n, physical: true }, 60_000);
    const { hash } = await member.client.hashKv(revision, 60_000);
    await member.stop();
    member.useProgram(serverBinary("kvorum").command[0]);
    load.start();
    let rounds = 0;
    const isMigrated = () => filesEndingWith(member.dataDir, "checksums").length > 0;
    for (; !isMigrated() && rounds < MAX_ROUNDS; rounds++) await interrupt(member, rounds);
    await cluster.start();
    await load.stop(60_000);
    const { acknowledged, lost, wrong } = await load.verify(member.client);
    verdicts.check(isMigrated() && rounds > 3, `${label}: the migration ends after ${rounds} interruptions`);
    verdicts.check((await member.client.hashKv(revision, 60_000)).hash === hash, `${label}: HashKV is the same`);
    verdicts.check(
      lost.length + wrong.length === 0,
      `${label}: of ${acknowledged} writes, ${lost.length + wrong.length} are lost`,
    );
    verdicts.check(!readFileSync(member.logPath, "utf8").includes("damaged"), `${label}: the member reports no damage`);
  } finally {
    await load.stop(0);
    await member.kill();
    unmountAll();
    await cluster.destroy();
  }
}
