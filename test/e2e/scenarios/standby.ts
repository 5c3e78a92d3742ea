import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { withCutLink } from "../harness/standby/site-link.ts";
import { switchUnderApiServer } from "../harness/standby/switch-under-api-server.ts";
import { TwoSites } from "../harness/standby/two-sites.ts";
import { writeDuring } from "../harness/standby/write-during.ts";

const key = Buffer.from("/app/counter");
const STEADY_MS = 30_000;
const CUT_MS = 300_000;
/** Members keep no log on disk for a store below 32 MiB, because its snapshot is cheap. */
const STORE_MIB = 64;
const WAIT = { timeoutMs: 300_000, everyMs: 500 };

const put = (client) => (number) => client.kv.put({ key, value: Buffer.from(String(number)) }, { timeoutMs: 5000 });
const read = (client, options = {}) => client.kv.range({ key, ...options }, { timeoutMs: 2000 });

export const scenario: Scenario = {
  title: "a standby that is 40 ms away follows, outlasts a cut, switches over and fails over",
  needsS3: true,
  hasOwnStep: true,
  run: (test) =>
    TwoSites.run(test, async (two) => {
      await two.setUp();
      await switchBackAndForth(two);
      await followThroughCut(two);
      await failOver(two);
      await moveForGood(two);
    }),
};

async function switchBackAndForth(two) {
  const client = await two.client("east");
  const { ID, header } = await client.lease.leaseGrant({ TTL: 3600n });
  await switchUnderApiServer(two, "members", ["0-link", "1-link", "2-link"]);
  await switchUnderApiServer(two, "services", ["client"]);
  const after = await client.lease.leaseTimeToLive({ ID });
  two.test.check(
    after.TTL > 0n && after.header.clusterId === header.clusterId,
    "the cluster ID, a lease and a login stay",
  );
}

async function followThroughCut(two) {
  const { test } = two;
  const [primary, standby] = [await two.client("east", "east-0-link"), await two.client("west")];
  for (let number = 0; number < STORE_MIB; number++) {
    await primary.kv.put({ key: Buffer.from(`/app/fill/${number}`), value: randomBytes(1024 ** 2) });
    await standby.kv.range({ key });
  }
  // A linearizable read ends when the member has every earlier write, so its time exceeds the lag.
  const [, reads] = await Promise.all(
    [put(primary), () => read(standby)].map((call) => writeDuring(call, () => sleep(STEADY_MS))),
  );
  test.check(reads.errors.length === 0, `the standby served ${reads.count} linearizable reads`);
  test.checkFigure(reads.longestMs < 1000, `it lagged by at most ${reads.longestMs.toFixed(0)} ms`);
  const status = await two.follow("Watch the lag");
  test.check(/Standby lag: +\d+ revisions/.test(status), `the plugin shows the lag\n${status}`);
  const linked = await writeDuring(put(primary), () => sleep(STEADY_MS));
  const snapshots = await receivedSnapshots(two);
  const reportCut = async () => {
    for (const name of ["east", "west"]) await two.waitForReason(name, "StandbyInSync", "PartnerUnreachable");
    await two.waitForReason("west", "Available", "PartnerUnreachable");
    await two.waitForReason("east", "Ready", "ClusterAvailable");
  };
  // The two medians come from periods of the same length, in which the test runs no kubectl.
  const [idle, cut] = await withCutLink(async () => [
    await writeDuring(put(primary), () => sleep(STEADY_MS)),
    await writeDuring(put(primary), () => Promise.all([sleep(CUT_MS - STEADY_MS), reportCut()])),
  ]);
  const healed = await writeDuring(put(primary), () => two.waitForReason("west", "Ready", "ClusterAvailable"));
  for (const [phase, { errors, summary }] of Object.entries({ linked, idle, cut, healed }))
    test.check(errors.length === 0, `${phase}: ${summary}`);
  test.check((await receivedSnapshots(two)) === snapshots, "the standby has caught up from the log");
  const medians = `${linked.medianMs.toFixed(2)} ms, and ${idle.medianMs.toFixed(2)} ms while the standby was idle`;
  test.checkFigure(linked.medianMs <= 1.1 * idle.medianMs, `the primary's median write took ${medians}`);
}

/** Returns the counters of the standby's pods as text. A restart would reset them, so it is counted too. */
async function receivedSnapshots({ sites }) {
  const pods = await sites.west.objects.pods("west");
  const texts = await Promise.all(
    pods.map(async ({ status }) => (await fetch(`http://${status.podIP}:2381/metrics`)).text()),
  );
  return texts
    .join("")
    .match(/^(etcd_network_snapshot_receive_success|process_start_time_seconds).*/gm)
    .join();
}

/** The old site is only cut off, which is the dangerous case. It returns before a person could stop its members. */
async function failOver(two) {
  const { test } = two;
  const refusal = await two.follow("Rejoin as the standby").catch(String);
  test.check(refusal.includes("west is not the serving primary"), `without a failover, east cannot rejoin\n${refusal}`);
  const advice = await two.follow("Fail over").catch(String);
  test.check(advice.includes("kubectl kvorum switchover west"), `two healthy sites get another advice\n${advice}`);
  const [old, moved] = [await two.client("east"), await two.client("west")];
  const { header } = await put(moved)("before");
  await withCutLink(async () => {
    const startMs = Date.now();
    await put(old)("lost");
    const serves = waitUntil("west serves", () => read(moved), WAIT).then(({ kvs }) => [
      String(kvs[0].value),
      Date.now() - startMs,
    ]);
    const [output, [value, tookMs]] = await Promise.all([two.failOver("east", { isFenced: false }), serves]);
    test.check(/last level with the primary \d+.* ago/.test(output), `the command says how old the data is\n${output}`);
    test.check(value === "before", `the new primary has the write "${value}"`);
    test.checkFigure(tookMs < 120_000, `it served ${(tookMs / 1000).toFixed(0)} s after the loss`);
  });
  const stale = await read(moved, { revision: header.revision }).catch(String);
  test.check(String(stale).includes("compacted"), "a client with a cache must list again");
  const { errors, summary } = await writeDuring(put(moved), async () => {
    await two.waitForReason("east", "Available", "Fenced");
    await two.follow("Fail over");
    await two.follow("Rejoin as the standby");
  });
  test.check(errors.length === 0, `meanwhile, ${summary}`);
}

async function moveForGood(two) {
  const { test } = two;
  await two.switchTo("east");
  const client = await two.client("west");
  const { errors, summary } = await writeDuring(put(client), async () => {
    await two.switchTo("west");
    await two.follow("Move for good");
  });
  test.check(errors.length === 0, `during the move, ${summary}`);
  await two.waitForReason("west", "Progressing", "AsWanted");
  const { members } = await client.cluster.memberList({ linearizable: true });
  const names = members
    .map(({ name, isLearner }) => name + (isLearner ? " (learner)" : ""))
    .toSorted()
    .join();
  const { status } = await two.cluster("west");
  test.check(names === "west-0,west-1,west-2" && !status.partner, `an ordinary cluster remains, with ${names}`);
}
