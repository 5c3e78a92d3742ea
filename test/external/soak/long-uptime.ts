import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "#/server/client/client.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { contentsOf } from "#/test/support/clients/comparable-responses.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { asEtcd36, serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { clientOf, EtcdComparison, LAST_KEY, watchedEvents } from "./etcd-comparison.ts";
import { preloadOption } from "./process-sample.ts";
import { PATIENT, repeatRounds, type SoakPart } from "./soak-part.ts";
import { withNodeOptions } from "#/test/support/processes/node-options.ts";

/** How long before a boundary the clocks resume after their jump. */
const LEAD_MS = 8000;
/** This lease is granted after the jump, and so it expires after the boundary. */
const SHORT_TTL_SECONDS = LEAD_MS / 1000 + 2;
/** Ten years, which is longer than Node's timers can wait. */
const LONG_TTL_SECONDS = 315_360_000n;
const [SHORT_LEASE, LONG_LEASE] = [1n, 2n];
const FLAGS = ["--election-timeout=3000"];

/** The uptime of three members crosses 2^31 ms, 2^32 ms and further multiples, beside an etcd whose clock is right. */
export const longUptime: SoakPart = {
  name: "uptime",
  minutes: 0.7,
  async run({ verdicts, durationMs, keep }) {
    const kvorum = await Cluster.create({
      binary: asEtcd36(serverBinary("kvorum")),
      size: 3,
      flags: FLAGS,
      wrapper: ({ name }) => [
        ...withNodeOptions(preloadOption("shifted-uptime.mjs", { leadMs: String(LEAD_MS) })),
        `ETCD_IO_THREADS=${name === "m0" ? "1" : "0"}`,
      ],
    });
    const etcd = await Cluster.create({ binary: serverBinary("etcd"), size: 1, flags: FLAGS });
    const clients = [clientOf(kvorum), clientOf(etcd)] as const;
    try {
      await Promise.all([kvorum.start(), etcd.start()]);
      const comparison = new EtcdComparison(...clients, TEST_SEED);
      await repeatRounds({ durationMs, minRounds: 2 }, async (round) => {
        const boundaryMs = (round + 1) * 2 ** 31;
        await cross(kvorum, comparison, boundaryMs, verdicts);
        return `the uptime is ${(boundaryMs / 86_400_000).toFixed(0)} days`;
      });
    } finally {
      for (const client of clients) client.close();
      await Promise.all([kvorum.destroy(keep), etcd.destroy(keep)]);
    }
  },
};

async function cross(
  kvorum: Cluster,
  comparison: EtcdComparison,
  boundaryMs: number,
  verdicts: Verdicts,
): Promise<void> {
  const label = `${String(boundaryMs)} ms`;
  await comparison.call("grant", ({ lease }) => lease.leaseGrant({ ID: LONG_LEASE, TTL: LONG_TTL_SECONDS }));
  // The members take the jump for a long pause, and may elect another leader.
  for (const { pid } of kvorum.members) process.kill(pid, "SIGUSR2");
  for (const member of kvorum.members) await member.logged(`the uptime nears ${label}`);
  // After such a pause, the leader drops forwarded writes until a quorum has confirmed it. Its own writes wait for that.
  const leader = await agreedLeader(kvorum.members);
  await leader.client.call(KV.method.deleteRange, { key: bytes("absent") }, PATIENT.timeoutMs);

  const from = comparison.revision + 1;
  const work = async (): Promise<void> => {
    while (!kvorum.members.every((member) => member.lineWith(`the uptime has passed ${label}`))) {
      await comparison.randomCalls(20);
      await sleep(100);
    }
    await comparison.randomCalls(100);
    await comparison.call("put", ({ kv }) => kv.put({ key: bytes(LAST_KEY) }));
  };
  await Promise.all([
    comparison.call("watch", (client) => watchedEvents(client, from)),
    comparison.call("expiry", expiryOfShortLease),
    work(),
  ]);
  await comparison.call("renewal", async ({ lease }) => {
    const renewals = lease.leaseKeepAlive(PATIENT);
    await renewals.send({ ID: LONG_LEASE });
    renewals.end();
    return Array.fromAsync(renewals, ({ TTL }) => TTL);
  });
  await comparison.call("contents", contentsOf);
  // The next jump would end these leases only in Kvorum.
  await comparison.call("revoke all", async ({ lease }) => {
    const ids = (await lease.leaseLeases({})).leases.map(({ ID }) => ID).toSorted((a, b) => Number(a - b));
    for (const ID of ids) await lease.leaseRevoke({ ID });
    return lease.leaseLeases({});
  });
  comparison.check(verdicts, `calls, a watch and leases across an uptime of ${label}`);
}

/** Grants a lease and waits for its expiry. Returns whether it lasted for its TTL, which no slow machine can shorten. */
async function expiryOfShortLease({ lease }: Client): Promise<object> {
  const startMs = performance.now();
  await lease.leaseGrant({ ID: SHORT_LEASE, TTL: BigInt(SHORT_TTL_SECONDS) });
  const isGone = async (): Promise<true | undefined> =>
    (await lease.leaseLeases({})).leases.every(({ ID }) => ID !== SHORT_LEASE) || undefined;
  await waitUntil("the lease expires", isGone, { everyMs: 250 });
  return { hasLasted: performance.now() - startMs >= SHORT_TTL_SECONDS * 1000 };
}
