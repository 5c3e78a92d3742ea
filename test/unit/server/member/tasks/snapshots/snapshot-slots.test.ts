import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { SnapshotSlots } from "#/server/member/tasks/snapshots/snapshot-slots.ts";

/**
 * Requests the given number of slots for each connection, and then releases `releaseCount` slots, oldest first. Returns
 * the connections in the order in which they got a slot. A client needs a slot for each snapshot that it reads, which
 * limits the number of concurrent snapshots. A connection's name is its host's letter and a number.
 */
async function grantOrder(requestCounts: Record<string, number>, releaseCount: number): Promise<string> {
  const slots = new SnapshotSlots();
  const grants: { name: string; release: () => void }[] = [];
  for (const [name, count] of Object.entries(requestCounts)) {
    const reader = { host: name.charAt(0), connection: {}, onFinished: () => {} };
    for (let i = 0; i < count; i++) void slots.acquire(reader).then((release) => grants.push({ name, release }));
  }
  await nextIteration();
  for (let i = 0; i < releaseCount; i++) {
    grants[i]?.release();
    await nextIteration();
  }
  return grants.map(({ name }) => name).join(" ");
}

test("a connection leaves a slot for others from its host, and a host leaves one for other hosts", async () => {
  expect(await grantOrder({ a1: 400, a2: 400, a3: 400, b1: 1 }, 0)).toBe("a1 a1 a2 b1");
});

test("hosts are served round-robin, and so are the connections of each host", async () => {
  expect(await grantOrder({ a1: 400, a2: 400, a3: 1, b1: 400, c1: 1 }, 6)).toBe("a1 a1 a2 b1 a1 b1 c1 a2 b1 a3");
});

test("a reader that has disconnected gets no slot", async () => {
  const acquisition = new SnapshotSlots().acquire({ host: "a", connection: {}, onFinished: (run) => run() });
  await expect(acquisition).rejects.toMatchObject({ fault: "canceled" });
});
