import { expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { MAX_PIPELINED_CALLS, MAX_SINGLE_CALLS, SingleRenewals } from "#/server/member/tasks/single-renewals.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = async () => {
  for (let iteration = 0; iteration < 2; iteration++) await new Promise((resolve) => setImmediate(resolve));
};

function setUp() {
  const calls = [];
  const send = (id) => new Promise<number>((respond, fail) => calls.push({ id: Number(id), respond, fail }));
  const renewals = new SingleRenewals(new ManualClock(), send);
  const add = (stream: object, first: number, count = 1) =>
    Promise.allSettled(Array.from({ length: count }, (_, i) => renewals.add(BigInt(first + i), stream)));
  return { calls, renewals, add };
}

test("a stream whose calls the leader holds leaves connections for the other streams", async () => {
  const { calls, add } = setUp();
  void add({}, 0, 1000);
  expect(calls).toHaveLength(MAX_PIPELINED_CALLS);
  const other = add({}, 5000, 3);
  for (let count = 0; count < 3; count++) {
    expect(calls.at(-1).id).toBe(5000 + count);
    calls.at(-1).respond(10);
    await settle();
  }
  expect((await other).map(({ value }) => value)).toEqual([10, 10, 10]);
});

test("beyond the limit of calls, the streams take turns", async () => {
  const { calls, add } = setUp();
  for (let stream = 0; stream <= MAX_SINGLE_CALLS; stream++)
    void add({}, 10 * stream, stream < MAX_PIPELINED_CALLS ? 1 : 2);
  expect(calls).toHaveLength(MAX_SINGLE_CALLS);
  calls.at(-1).respond(10);
  await settle();
  expect(calls.slice(MAX_SINGLE_CALLS).map(({ id }) => id)).toEqual([10 * MAX_SINGLE_CALLS]);
});

test("renewals of one lease share a waiting call, but none that has left", async () => {
  const { calls, add } = setUp();
  const stream = {};
  void add(stream, 0, MAX_PIPELINED_CALLS);
  const later = Promise.all([add(stream, 0), add(stream, 0)]);
  for (const { respond } of calls) respond(1);
  await settle();
  expect(calls).toHaveLength(MAX_PIPELINED_CALLS + 1);
  calls.at(-1).respond(2);
  expect((await later).flat().map(({ value }) => value)).toEqual([2, 2]);
});

test.each([
  ["a lease's fault", new DomainError("lease-not-found"), "a new leader"],
  ["a failed call", new Error("no response"), "no response"],
])("after %s, a waiting renewal fails with the right error", async (_name, error, message) => {
  const { calls, add, renewals } = setUp();
  const results = add({}, 0, MAX_PIPELINED_CALLS + 2);
  calls[0].fail(error);
  await settle();
  renewals.fail(new Error("a new leader"));
  const messages = (await results).map(({ reason }) => reason.message);
  expect([messages[0], messages[1], messages.at(-1)]).toEqual([error.message, "a new leader", message]);
});
