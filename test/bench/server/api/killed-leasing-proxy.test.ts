import { expect, test } from "vitest";
import {
  startMemberFixture,
  startLeasingProxy,
  waitUntilOwned,
  put,
  read,
  type MemberFixture,
} from "#/test/external/server/api/proxy/leasing-fixture.ts";
import type { Implementation, RunningProxy } from "#/test/support/members/running-proxy.ts";
import { forAll } from "#/test/support/harness/lifetime.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";

/**
 * Pairs of leasing proxy implementations. A leasing proxy caches a key while it owns that key through a lease. The
 * first proxy of a pair is killed while it owns a key, and the second then writes that key.
 */
const PROXY_PAIRS: readonly (readonly [killed: Implementation, writing: Implementation])[] = [
  ["kvorum", "kvorum"],
  ["kvorum", "etcd"],
  ["etcd", "kvorum"],
];

/** A write that waits for a key whose owning proxy was killed. */
interface BlockedWrite {
  readonly writer: RunningProxy;
  /** The time from the owner's death until the write completed, or undefined if the write failed. */
  readonly seconds: Promise<number | undefined>;
}

async function startBlockedWrite(
  member: MemberFixture,
  key: string,
  [killed, writing]: (typeof PROXY_PAIRS)[number],
): Promise<BlockedWrite> {
  const owner = await startLeasingProxy(member, killed);
  await put(member.direct, key, "1");
  await waitUntilOwned(member, owner, key);
  owner.kill();
  const startMs = performance.now();
  const writer = await startLeasingProxy(member, writing);
  const write = writer.client.kv.put({ key: bytes(key), value: bytes("2") }, { timeoutMs: 90_000 });
  return {
    writer,
    seconds: write.then(
      () => (performance.now() - startMs) / 1000,
      () => undefined,
    ),
  };
}

/**
 * A lease takes a minute to expire, so all cases wait concurrently. Their proxies share one member, and each case has
 * its own key and prefix.
 */
const blockedWrites = forAll(async () => {
  const member = await startMemberFixture("kvorum");
  const started = PROXY_PAIRS.map((pair, index) =>
    startBlockedWrite({ ...member, prefix: `leasing${String(index)}/` }, `k${String(index)}`, pair),
  );
  return Promise.allSettled(started);
});

test.each(PROXY_PAIRS.map(([killed, writing], index) => ({ killed, writing, index })))(
  "a killed $killed proxy blocks a write through another proxy ($writing) only until its lease expires",
  async ({ index }) => {
    const outcome = blockedWrites()[index]!;
    if (outcome.status === "rejected") throw outcome.reason;
    const { writer, seconds } = outcome.value;
    // The lease lasts 60 seconds and was renewed at most 20 seconds ago. The remaining margin allows for a busy
    // machine.
    expect(await seconds).toBeGreaterThan(30);
    expect(await seconds).toBeLessThan(75);
    expect(await read(writer.client, `k${String(index)}`)).toBe("2");
  },
);
