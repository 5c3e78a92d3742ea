import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { raisePriority } from "#/test/support/processes/raise-priority.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { expensiveRequests, fill, type ExpensiveRequest } from "#/test/bench/server/api/cost/expensive-requests.ts";
import { floods } from "#/test/bench/server/api/cost/floods.ts";
import { largeWorkloads, logins } from "./large-workloads.ts";
import { HeartbeatListener } from "./heartbeat-listener.ts";
import { unreadFloods } from "./unread-floods.ts";
import { withNodeOptions } from "#/test/support/processes/node-options.ts";

const values = suiteCommand(
  "heartbeats",
  `The leader of three members with a million keys gets expensive requests, floods with unread responses, a snapshot of all its data and a major
garbage collection, one at a time, while 200 writes per second continue. A learner listens to its heartbeats, which are sent every
10 ms so that no pause falls between two. No heartbeat may be late by more than 100 ms plus the listener's own delay. The term must not change.`,
)
  .option("--keys <n>", "keys of 1 KiB (about 1 GiB)", parseNumber, 1_000_000)
  .option("--only <text>", "workloads whose name contains the text", "")
  .option("--late-ms <n>", "the allowed delay", parseNumber, 100)
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();
const binary = serverBinary(values.server);

const HEARTBEAT_MS = 10;
/** How long the measurement continues after a workload, so that its aftereffects are included. */
const SETTLE_MS = 1000;
/** The valid outcomes of a workload. A workload that timed out, or was rejected for another reason, proves nothing. */
const VALID_OUTCOMES = /^(?:answered|done|hung up|status [24]00|[\d.]+ MiB|etcdserver: request is too large)$/;
const COLLECT_ON_SIGNAL = `--import=${join(import.meta.dirname, "collect-on-signal.mjs")}`;

const { keys } = values;
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: [`--heartbeat-interval=${String(HEARTBEAT_MS)}`, "--bcrypt-cost=8", "--quota-backend-bytes=8589934592"],
    wrapper: () => withNodeOptions(COLLECT_ON_SIGNAL),
  });
  try {
    await cluster.start();
    await fillKeys((await cluster.leader()).client, keys);
    await fill(cluster);
    await measureAll(await cluster.leader());
  } finally {
    await cluster.destroy(values.keep);
  }
});

async function measureAll(leader: ClusterMember): Promise<void> {
  const listener = await HeartbeatListener.join(leader);
  // Raise the leader's priority, because in production it has a dedicated machine.
  raisePriority(leader.pid);
  const load = new WriteLoad({ endpoints: () => [leader.client], perSecond: 200, prefix: "going-on", valueBytes: 256 });
  const measure = async (workloads: readonly ExpensiveRequest[]): Promise<void> => {
    for (const workload of workloads)
      if (workload.name.includes(values.only)) await checkWorkload(workload, leader, listener);
  };
  load.start();
  try {
    const collections = binary.isKvorum ? [garbageCollection(leader)] : [];
    await measure([...collections, ...floods(), ...unreadFloods(), ...expensiveRequests(), ...largeWorkloads(keys)]);
  } finally {
    await load.stop();
  }
  await measure([logins()]);
  listener.stop();
}

function garbageCollection(leader: ClusterMember): ExpensiveRequest {
  return {
    name: "a major garbage collection",
    async send() {
      process.kill(leader.pid, "SIGUSR2");
      await leader.logged("a major collection has ended");
      return "done";
    },
  };
}

async function checkWorkload(
  workload: ExpensiveRequest,
  leader: ClusterMember,
  listener: HeartbeatListener,
): Promise<void> {
  await listener.takeStats();
  const startMs = performance.now();
  const outcome = await workload.send(leader.client, leader.clientUrl);
  const seconds = (performance.now() - startMs) / 1000;
  await sleep(SETTLE_MS);
  const { longestGapMs, ownDelayMs, terms } = await listener.takeStats();
  const lateMs = longestGapMs - HEARTBEAT_MS;
  verdicts.check(
    terms === 1 && VALID_OUTCOMES.test(outcome),
    `${workload.name} (${outcome}, ${seconds.toFixed(1)} s): ${terms === 1 ? "the same term" : "another term"}`,
  );
  verdicts.checkFigure(
    lateMs <= values.lateMs + ownDelayMs,
    `${workload.name}: heartbeats late by ${lateMs.toFixed(0)} ms, the listener by ${ownDelayMs.toFixed(0)}`,
  );
}
