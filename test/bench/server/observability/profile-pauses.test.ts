import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkFigure } from "#/test/support/harness/check-figure.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { eventLoopDelay } from "#/test/support/metrics/event-loop-delay.ts";

/** Half of the default election timeout. */
const MAX_PAUSE_MS = 500;
/** The default heartbeat interval. */
const MAX_REPEATED_PAUSE_MS = 100;

/** They make the heap four times as large as that of an empty member. */
const LEASES = 200_000;

test("profiles of a loaded leader cause no election", async () => {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 3, flags: ["--enable-pprof"] });
  const { client, clientUrl } = await cluster.leader();
  await fillKeys(client, 50_000);
  for (let granted = 0; granted < LEASES; granted += 500)
    await Promise.all(Array.from({ length: 500 }, () => client.call(Lease.method.leaseGrant, { TTL: 3600n }, 60_000)));
  const { raftTerm } = await client.status();
  const load = new WriteLoad({ endpoints: () => [client], perSecond: 2000, prefix: "load/", valueBytes: 256 });
  load.start();
  const get = async (path: string) => {
    const response = await fetch(`${clientUrl}${path}`);
    expect(response.status).toBe(200);
    return response.text();
  };
  const measure = async (name: string, run: () => Promise<unknown>, limitMs = MAX_PAUSE_MS) => {
    await eventLoopDelay(clientUrl);
    await run();
    const { maxMs } = (await eventLoopDelay(clientUrl))!;
    checkFigure(maxMs < limitMs, `${name}: the longest pause is ${maxMs.toFixed(0)} ms`);
  };
  await measure("no profile", () => sleep(5000));
  let profile: Promise<string> | undefined;
  await measure("the start of a CPU profile", () => ((profile = get("/debug/pprof/profile?seconds=30")), sleep(2000)));
  await measure("its sampling", () => sleep(26_000));
  await measure("its end", () => profile!);
  await measure(
    "three more CPU profiles of ten seconds",
    async () => {
      for (let count = 0; count < 3; count++) await get("/debug/pprof/profile?seconds=10");
    },
    MAX_REPEATED_PAUSE_MS,
  );
  await measure("a heap profile", () => get("/debug/pprof/heap"));
  console.log(
    `the heap has ${(seriesValue(await get("/metrics"), "nodejs_heap_size_used_bytes")! / 1e6).toFixed(0)} MB`,
  );
  await load.stop();
  console.log(`${load.rate.toFixed(0)} writes a second`);
  expect((await client.status()).raftTerm).toBe(raftTerm);
});
