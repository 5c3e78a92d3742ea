import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { fillDisk, mount, removeFiller, unmountAll } from "./full-disk/small-disk.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const values = suiteCommand(
  "migration",
  `The last release fills a sole member. The current build then migrates its data directory, while the suite kills it at
random moments, or fills its disk (a tmpfs, so this needs root). In between, the last release must still start and take
writes. The member must end with its old hash and every acknowledged write, and must report no damage.`,
)
  .option("--keys <n>", "keys of 1 KiB that the older release writes", parseNumber, 150_000)
  .addOption(seedOption("chooses the moments"))
  .parse()
  .opts();

const DISK_MIB = 1024;
const MAX_ROUNDS = 200;
const random = seededRandom(values.seed);
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  await ensureReleaseBuilt(LAST_RELEASE);
  await checkMigration("kill -9", async (member, round) => {
    await startMigration(member);
    await sleep(random.below(50 + 20 * round));
    await member.kill();
  });
  await checkMigration("a full disk", async (member, round) => {
    const isFullAtStart = round < 3;
    if (isFullAtStart) fillDisk(member, round * 60);
    await startMigration(member);
    await sleep(random.below(100 * round));
    if (!isFullAtStart && round < 8) fillDisk(member, random.below(3));
    const isServing = await member.ready().then(
      () => true,
      () => false,
    );
    if (isFullAtStart)
      verdicts.check(
        !isServing && member.lastLog(1).includes("The data is unchanged"),
        `with ${round * 60} MiB free, the member names the remedy`,
      );
    await member.stop();
    removeFiller(member);
  });
});

function countLines({ logPath }: ClusterMember, text: string): number {
  return readFileSync(logPath, "utf8").split(text).length;
}

/** Starts the current build, and waits until it has loaded its store. */
async function startMigration(member: ClusterMember): Promise<void> {
  const count = countLines(member, "migrating the store");
  member.useProgram(serverBinary("kvorum").command[0]);
  member.start();
  await waitUntil(
    "the migration begins",
    () => countLines(member, "migrating the store") > count || !member.isRunning || undefined,
    { everyMs: 5 },
  );
}

async function checkMigration(label: string, interrupt: (member: ClusterMember, round: number) => Promise<void>) {
  const binary = { name: "kvorum", command: [join(releaseFolder(LAST_RELEASE), "dist/bin/etcd")] };
  const cluster = await Cluster.create({
    binary,
    size: 1,
    flags: ["--election-timeout=100", "--heartbeat-interval=20"],
  });
  const member = cluster.member(0);
  const load = new WriteLoad({ endpoints: () => [member.client], perSecond: 100, prefix: "load", valueBytes: 100 });
  const serve = async () => {
    await cluster.start();
    // The load's failed calls leave the client in its backoff.
    await waitUntil("the client reconnects", () => member.client.status().catch(() => undefined));
  };
  try {
    mount(member, DISK_MIB);
    await cluster.start();
    await fillKeys(member.client, values.keys);
    await fillKeys(member.client, values.keys / 10);
    const { revision } = (await member.client.status()).header!;
    await member.client.call(KV.method.compact, { revision: revision - 50n, physical: true }, 60_000);
    const { hash } = await member.client.hashKv(revision, 60_000);
    await member.stop();
    load.start();
    let rounds = 0;
    const isMigrated = () => countLines(member, "migrated the store") > 1;
    for (; !isMigrated() && rounds < MAX_ROUNDS; rounds++) {
      await interrupt(member, rounds);
      if (rounds !== 2) continue;
      member.useProgram(binary.command[0]);
      await serve();
      await member.client.put("written by the last release", "1", 30_000);
      await member.stop();
    }
    await serve();
    const { count } = await member.client.range({ key: Buffer.from("written by the last release") }, 30_000);
    verdicts.check(count === 1n, `${label}: the last release runs between two attempts, and its write stays`);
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
