import { expect, test } from "vitest";
import { leasedMember, leasingProxy, owned, put, read, type LeasedMember } from "../conformance/proxy/leasing-world.ts";
import type { Maker, RunningProxy } from "../conformance/proxy/running-proxy.ts";
import { forAll } from "../support/lifetime.ts";
import { bytes } from "../support/test-machine.ts";

/** Whose proxy is killed while it owns a key, and through whose that is written then. */
const KILLED: readonly (readonly [killed: Maker, writing: Maker])[] = [
  ["kvorum", "kvorum"],
  ["kvorum", "etcd"],
  ["etcd", "kvorum"],
];

/** A writer who waits for the key of an owner that was killed. */
interface HeldUp {
  readonly writer: RunningProxy;
  /** How long after the owner's end he has written; undefined: his write has failed. */
  readonly seconds: Promise<number | undefined>;
}

async function heldUp(the: LeasedMember, key: string, [killed, writing]: (typeof KILLED)[number]): Promise<HeldUp> {
  const owner = await leasingProxy(the, killed);
  await put(the.direct, key, "1");
  await owned(the, owner, key);
  owner.kill();
  const beganMs = performance.now();
  const writer = await leasingProxy(the, writing);
  const write = writer.client.kv.put({ key: bytes(key), value: bytes("2") }, { timeoutMs: 90_000 });
  return {
    writer,
    seconds: write.then(
      () => (performance.now() - beganMs) / 1000,
      () => undefined,
    ),
  };
}

/**
 * A lease takes a minute to end: all of these wait for theirs at once. They
 * are before one member, each with a key and a prefix of its own.
 */
const waiting = forAll(async () => {
  const the = await leasedMember("kvorum");
  const started = KILLED.map((makers, at) =>
    heldUp({ ...the, prefix: `leasing${String(at)}/` }, `k${String(at)}`, makers),
  );
  return Promise.allSettled(started);
});

test.each(KILLED.map(([killed, writing], at) => ({ killed, writing, at })))(
  "a killed proxy of $killed holds up a writer through that of $writing for no longer than its lease",
  async ({ at }) => {
    const outcome = waiting()[at]!;
    if (outcome.status === "rejected") throw outcome.reason;
    const { writer, seconds } = outcome.value;
    // A lease of sixty seconds that was renewed at most twenty ago; the rest is for a machine that has much to do.
    expect(await seconds).toBeGreaterThan(30);
    expect(await seconds).toBeLessThan(75);
    expect(await read(writer.client, `k${String(at)}`)).toBe("2");
  },
);
