import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type ClusterMember } from "../support/cluster.ts";
import { fillKeys } from "../support/fill-keys.ts";
import { harnessArguments } from "../support/harness-arguments.ts";
import { runFirst } from "../support/run-first.ts";
import { SERVER_HELP } from "../support/server-binary.ts";
import { Verdicts } from "../support/verdicts.ts";
import { WriteLoad } from "../support/write-load.ts";
import { dearRequests, fill, type DearRequest } from "./cost/dear-requests.ts";
import { floods } from "./cost/floods.ts";
import { largeWorks, logins } from "./heartbeats/large-works.ts";
import { Listener } from "./heartbeats/listener.ts";
import { unreadFloods } from "./heartbeats/unread-floods.ts";

const HELP = `npm run suite -- heartbeats [options]

The leader of three members with a million keys gets expensive requests, floods that nobody reads, a snapshot of all its data and a major
collection of garbage, one after the other, while 200 writes a second go on. A learner listens to its heartbeats, which are sent every
10 ms so that no pause falls between two. None may be later than 100 ms beyond what the listener itself is late, and leader and term stay.

  --keys N        keys of 1 KiB (default 1000000, about 1 GiB)
  --only TEXT     workloads whose name has the text
  --late-ms N     another limit than 100 ms
  --server NAME   ${SERVER_HELP}
  --keep          keep data and logs
`;

const { values, binary } = harnessArguments(HELP, {
  keys: { type: "string", default: "1000000" },
  only: { type: "string", default: "" },
  "late-ms": { type: "string", default: "100" },
});

const HEARTBEAT_MS = 10;
/** What a work has left behind is part of it. */
const AFTER_MS = 1000;
/** What may come of a work. One that timed out, or was refused for another reason, has shown nothing. */
const OUTCOMES = /^(?:answered|done|hung up|status [24]00|[\d.]+ MiB|etcdserver: request is too large)$/;
const COLLECT_ON_SIGNAL = `NODE_OPTIONS=--import=${join(import.meta.dirname, "heartbeats/collect-on-signal.mjs")}`;

const keys = Number(values.keys);
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: [`--heartbeat-interval=${String(HEARTBEAT_MS)}`, "--bcrypt-cost=8", "--quota-backend-bytes=8589934592"],
    wrapper: () => ["env", COLLECT_ON_SIGNAL],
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
  const listener = await Listener.join(leader);
  // In earnest it has a machine to itself.
  runFirst(leader.pid);
  const load = new WriteLoad({ endpoints: () => [leader.client], perSecond: 200, prefix: "going-on", valueBytes: 256 });
  const measure = async (works: readonly DearRequest[]): Promise<void> => {
    for (const work of works) if (work.name.includes(values.only)) await judge(work, leader, listener);
  };
  load.start();
  try {
    const collections = binary.isKvorum ? [collection(leader)] : [];
    await measure([...collections, ...floods(), ...unreadFloods(), ...dearRequests(), ...largeWorks(keys)]);
  } finally {
    await load.stop();
  }
  await measure([logins()]);
  listener.stop();
}

function collection(leader: ClusterMember): DearRequest {
  return {
    name: "a major collection of garbage",
    async send() {
      process.kill(leader.pid, "SIGUSR2");
      await leader.logged("a major collection has ended");
      return "done";
    },
  };
}

async function judge(work: DearRequest, leader: ClusterMember, listener: Listener): Promise<void> {
  await listener.ask();
  const startMs = performance.now();
  const answer = await work.send(leader.client, leader.clientUrl);
  const seconds = (performance.now() - startMs) / 1000;
  await sleep(AFTER_MS);
  const { longestGapMs, ownDelayMs, terms } = await listener.ask();
  const lateMs = longestGapMs - HEARTBEAT_MS;
  verdicts.check(
    lateMs <= Number(values["late-ms"]) + ownDelayMs && terms === 1 && OUTCOMES.test(answer),
    `${work.name} (${answer}, ${seconds.toFixed(1)} s): heartbeats late by ${lateMs.toFixed(0)} ms, the listener by ` +
      `${ownDelayMs.toFixed(0)}; ${terms === 1 ? "the same term" : "another term"}`,
  );
}
