import { expect, test } from "vitest";
import { RevisionOrder } from "#/server/api/proxy/upstream/revision-order.ts";

/** Simulates members that respond with these revisions in order, and then repeat the last one. */
function fakeMembers(...revisions: bigint[]) {
  let count = 0;
  return {
    request: async () => ({ header: { revision: revisions[Math.min(count++, revisions.length - 1)]! } }),
    get requestCount() {
      return count;
    },
  };
}

test("discards a stale response and retries the read", async () => {
  const order = new RevisionOrder(() => 3);
  await order.read(fakeMembers(10n).request);
  const members = fakeMembers(8n, 9n, 10n);
  expect((await order.read(members.request)).header.revision).toBe(10n);
  expect(members.requestCount).toBe(3);
});

test("compares a response with the highest revision known when the read started", async () => {
  const order = new RevisionOrder(() => 1);
  await order.read(fakeMembers(10n).request);
  const slow = Promise.withResolvers<{ header: { revision: bigint } }>();
  const read = order.read(() => slow.promise);
  await order.read(fakeMembers(20n).request);
  slow.resolve({ header: { revision: 10n } });
  expect((await read).header.revision).toBe(10n);
});

test("fails after each member has returned a stale revision several times", async () => {
  const order = new RevisionOrder(() => 2);
  await order.read(fakeMembers(10n).request);
  const stale = fakeMembers(1n);
  await expect(order.read(stale.request)).rejects.toThrow("no cluster members have a revision higher");
  expect(stale.requestCount).toBe(11);
});
