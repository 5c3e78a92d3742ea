import { expect, test } from "vitest";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";

const MIB = 2 ** 20;

test("a member with 1 GiB and a reservation of 64 MiB sizes its index and its heap from the limit", async () => {
  const cluster = await startCluster({
    binary: serverBinary("kvorum"),
    size: 1,
    flags: ["--io-threads=0"],
    wrapper: () => reportedMemoryLimit(1024, 64),
  });
  const metrics = await (await fetch(`${cluster.member(0).clientUrl}/metrics`)).text();
  expect(seriesValue(metrics, "kvorum_index_memory_limit_bytes")).toBe(400 * MIB);
  const heapMib = seriesValue(metrics, "go_memstats_next_gc_bytes") / MIB;
  expect([heapMib >= 512, heapMib < 640]).toEqual([true, true]);
});
