import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { must } from "#/server/lib/base/assert.ts";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { StoredState } from "#/test/support/clients/stored-state.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import {
  checkDataDir,
  convertBack,
  copyOf,
  finalState,
  memberSites,
  startAt,
  type MemberSite,
} from "#/test/support/members/member-site.ts";
import { mixedWrites } from "./mixed-writes.ts";

const SNAPSHOT_COUNT = 200;
const FLAGS = [
  `--snapshot-count=${String(SNAPSHOT_COUNT)}`,
  "--snapshot-catchup-entries=20",
  "--heartbeat-interval=30",
  "--election-timeout=300",
  "--strict-reconfig-check=false",
  "--compaction-batch-limit=10",
];
/** When the member is killed. `installing` is after the WAL has recorded a snapshot, and before its database is in place. */
const MOMENTS = ["under writes", "receiving", "after --check-data-dir", "installing"] as const;

interface Trial {
  readonly folder: string;
  readonly etcd: readonly string[];
  readonly sites: readonly MemberSite[];
  readonly random: Random;
}

/**
 * Kills a cluster of etcd, and restarts copies of two members' files twice: with etcd on both, and with Kvorum on the
 * first. The longer of two logs always wins, so both restarts must end in the same state.
 */
export async function checkKilledEtcd(
  folder: string,
  { seed, rounds }: { readonly seed: number; readonly rounds: number },
  verdicts: Verdicts,
): Promise<void> {
  for (const name of ["etcd", "etcd-3.7"]) {
    const trial = {
      folder: join(folder, name),
      etcd: serverBinary(name).command,
      sites: await memberSites(3, FLAGS),
      random: seededRandom(seed),
    };
    const counts = { receivedDatabase: 0, unapplied: 0, ownData: 0 };
    for (let round = 0; round < rounds; round++) {
      const moment = must(MOMENTS[round % MOMENTS.length]);
      const acknowledged = await runAndKill(trial, moment);
      const expected = await restartCopies(trial, "etcd");
      const { state, member } = await restartCopies(trial, "kvorum");
      const { database, entries } = JSON.parse(member.lineWith("converting etcd's") ?? "{}") as Record<string, unknown>;
      if (String(database).endsWith(".snap.db")) counts.receivedDatabase++;
      if (Number(entries) > 0) counts.unapplied++;
      if (member.lineWith('"applied snapshot"') === undefined) counts.ownData++;
      const returned = await restartCopies(trial, "back");
      verdicts.check(
        [state, returned.state].every((actual) => isDeepStrictEqual(actual, expected.state)) &&
          must(state.revision) >= acknowledged,
        `${name}, seed ${String(seed)}, kill ${String(round)} (${moment}): etcd, Kvorum and etcd after the way back have the same ` +
          `${String(state.keys.length)} keys at revision ${String(state.revision)}, ${String(state.leases.length)} leases, ` +
          `${String(state.users.length)} users and ${String(state.members.length)} members`,
      );
    }
    verdicts.check(
      Object.values(counts).every((count) => count > 0),
      `${name}: ${String(counts.receivedDatabase)} conversions read an INDEX.snap.db, ${String(counts.unapplied)} had unapplied ` +
        `entries, and after ${String(counts.ownData)} of ${String(rounds)} no snapshot from the peer replaced the converted data`,
    );
  }
}

/** Runs the cluster under writes, and kills all members. Returns the highest acknowledged revision. */
async function runAndKill(trial: Trial, moment: (typeof MOMENTS)[number]): Promise<bigint> {
  const { folder, etcd, sites, random } = trial;
  const start = (index: number, prefix: readonly string[] = []): ClusterMember =>
    startAt(must(sites[index]), join(folder, `m${String(index)}`), [...prefix, ...etcd]);
  const others = [start(1), start(2)];
  const members = [...others, start(0)];
  await Promise.all(members.map((member) => member.ready()));
  const writes = mixedWrites(
    others.map(({ client }) => client),
    random,
  );
  try {
    if (moment === "after --check-data-dir") await checkDataDir(must(sites[0]), join(folder, "m0"));
    await sleep(100 + random.below(1000));
    if (moment === "receiving" || moment === "installing") {
      await must(members.pop()).discard();
      await waitForCompactedLog(must(others[0]));
      const database = join(folder, "m0/data/member/snap/db");
      const killAtRename = [
        "strace",
        "-DDf",
        "-o/dev/null",
        `-P${database}`,
        "-etrace=/^rename",
        "-einject=/^rename:error=EIO:signal=KILL",
      ];
      const first = start(0, moment === "installing" ? killAtRename : []);
      members.push(first);
      await first.logged("receiving database snapshot");
      await (moment === "installing" ? first.ended() : sleep(random.below(60)));
    }
  } finally {
    const stopped = writes.stop();
    await Promise.all(members.map((member) => member.kill()));
    await stopped;
    for (const member of members) member.client.close();
  }
  return writes.stop();
}

async function waitForCompactedLog({ client }: ClusterMember): Promise<void> {
  const index = async (): Promise<bigint> => (await client.status()).raftIndex;
  const target = (await waitUntil("the log's index is read", index)) + 2n * BigInt(SNAPSHOT_COUNT);
  await waitUntil("the log has grown", async () => (await index()) > target || undefined);
}

/** Starts the first two members on copies, or for `back` on what Kvorum has left. Returns the first one's state. */
async function restartCopies(
  { folder, etcd, sites }: Trial,
  first: "etcd" | "kvorum" | "back",
): Promise<{ readonly state: StoredState; readonly member: ClusterMember }> {
  const [own = "", peer = ""] = ["m0", "m1"].map((name) => {
    const copy = join(folder, `copy-of-${name}`);
    return first === "back" ? copy : copyOf(join(folder, name), copy);
  });
  const back = first === "back" ? convertBack(own) : undefined;
  if (back && back.status !== 0) throw new Error(`the way back failed: ${back.stderr}`);
  const other = startAt(must(sites[1]), peer, etcd);
  const member = startAt(must(sites[0]), own, first === "kvorum" ? serverBinary("kvorum").command : etcd);
  try {
    return { state: await finalState(member), member };
  } finally {
    await other.discard();
  }
}
