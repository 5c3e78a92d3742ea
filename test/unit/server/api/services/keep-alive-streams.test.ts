import { expect, test } from "vitest";
import {
  KeepAliveStreams,
  MAX_MEMBER_RENEWALS,
  MAX_STREAM_RENEWALS,
  MIN_STREAM_RENEWALS,
} from "#/server/api/services/keep-alive-streams.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

function setUp(authorize = () => undefined) {
  const renewals: { succeed: () => void; fail: (error: Error) => void }[] = [];
  const clock = new ManualClock();
  const ttls: bigint[] = [];
  const streams = new KeepAliveStreams(
    {
      authorize,
      renew: (ID) =>
        new Promise((resolve, fail) => renewals.push({ succeed: (TTL = 5n) => resolve({ ID, TTL } as never), fail })),
    },
    clock,
  );
  /** Opens a stream that sends `count` renewals and then half-closes. */
  const open = async (count: number, { isReading = true } = {}) => {
    const answered: number[] = [];
    const call = {
      requests: (async function* () {
        for (let id = 0; id < count; id++) yield { ID: BigInt(id) };
      })(),
      send({ ID, TTL }) {
        answered.push(Number(ID));
        ttls.push(TTL);
        return isReading;
      },
      drained: () => new Promise(() => undefined),
    };
    const ended = streams.serve(call as never).catch((error: Error) => error.message);
    await settle();
    return { answered, ended };
  };
  return { renewals, open, clock, ttls };
}

test("responses keep the order of the requests, and the stream ends after the last", async () => {
  const { renewals, open } = setUp();
  const { answered, ended } = await open(3);
  renewals[2].succeed();
  renewals[1].succeed();
  await settle();
  expect(answered).toEqual([]);
  renewals[0].succeed();
  await ended;
  expect(answered).toEqual([0, 1, 2]);
});

test("a failed renewal ends the stream after the earlier responses", async () => {
  const { renewals, open } = setUp();
  const { answered, ended } = await open(3);
  renewals[1].fail(new Error("timeout"));
  renewals[2].succeed();
  await settle();
  renewals[0].succeed();
  expect([await ended, answered]).toEqual(["timeout", [0]]);
});

test.each([MAX_STREAM_RENEWALS - 1, MAX_STREAM_RENEWALS, MAX_STREAM_RENEWALS + 1])(
  "a stream that sends %i renewals and reads nothing has a limited number under way",
  async (count) => {
    const { renewals, open } = setUp();
    await open(count, { isReading: false });
    for (const { succeed } of renewals) succeed();
    await settle();
    expect(renewals).toHaveLength(Math.min(count, MAX_STREAM_RENEWALS));
  },
);

test("at the member's limit a stream has few renewals at a time, until failed streams return their share", async () => {
  const { renewals, open } = setUp();
  while (renewals.length < MAX_MEMBER_RENEWALS) await open(MAX_STREAM_RENEWALS);
  await open(100);
  expect(renewals).toHaveLength(MAX_MEMBER_RENEWALS + MIN_STREAM_RENEWALS);
  renewals[0].fail(new Error("timeout"));
  await settle();
  await open(100);
  expect(renewals).toHaveLength(MAX_MEMBER_RENEWALS + MIN_STREAM_RENEWALS + 100);
});

test("a stream checks one permission at a time, and a denial ends it after the earlier responses", async () => {
  const checks = [];
  const { renewals, open } = setUp(() => new Promise((permit, deny) => checks.push({ permit, deny })));
  const { answered, ended } = await open(3);
  expect([checks.length, renewals.length]).toEqual([1, 0]);
  checks[0].permit();
  await settle();
  checks[1].deny(new Error("denied"));
  await settle();
  renewals[0].succeed();
  expect([await ended, answered, renewals.length]).toEqual(["denied", [0], 1]);
});

test.each([
  [499, 5n],
  [500, 4n],
  [3000, 2n],
  [9000, 1n],
])("a TTL of 5 s that waits %i ms behind another response is sent as %i", async (heldMs, ttl) => {
  const { renewals, open, clock, ttls } = setUp();
  const { ended } = await open(3);
  renewals[1].succeed();
  renewals[2].succeed(0n);
  await settle();
  clock.advance(heldMs);
  renewals[0].succeed();
  await ended;
  expect(ttls).toEqual([5n, ttl, 0n]);
});

test.each([
  [499, "timeout"],
  [500, undefined],
])(
  "a renewal that times out after it has waited %i ms for its turn ends its stream with %s",
  async (waitMs, outcome) => {
    const { renewals, open, clock } = setUp();
    const { ended } = await open(2);
    clock.advance(waitMs);
    renewals[0].succeed();
    renewals[1].fail(new DomainError("timeout"));
    await settle();
    renewals[2]?.succeed();
    expect(await ended).toBe(outcome);
  },
);
