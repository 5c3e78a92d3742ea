import { describe, expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { comparable } from "../proxy/comparable.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** How long a call may wait for a lock or for leadership. */
const WAIT_TIMEOUT_MS = 60_000;

async function comparableResult(call: Promise<unknown>): Promise<unknown> {
  try {
    return comparable(await call);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    return `${String(error.code)}: ${error.message}`;
  }
}

/** Waits until `count` keys exist. A blocked lock or campaign call has joined the queue once its key exists. */
async function waitForKeyCount(client: Client, count: bigint): Promise<void> {
  await waitUntil("the queue has the expected length", async () => {
    const response = await client.kv.range({ ...ALL_KEYS, countOnly: true });
    return response.count === count ? true : undefined;
  });
}

async function readAllKeys(client: Client): Promise<unknown> {
  return comparable((await client.kv.range(ALL_KEYS)).kvs);
}

type Scenario = (client: Client, record: (line: unknown) => void) => Promise<void>;

const scenarios: Record<string, Scenario> = {
  "a free lock is granted at once, its lease can lock it again, and a waiter gets it after unlock": async (
    client,
    record,
  ) => {
    for (const ID of [1n, 2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    record(await comparableResult(client.lock.lock({ name: bytes("l"), lease: 1n })));
    record(await comparableResult(client.lock.lock({ name: bytes("l"), lease: 1n })));
    const second = comparableResult(client.lock.lock({ name: bytes("l"), lease: 2n }, { timeoutMs: WAIT_TIMEOUT_MS }));
    await waitForKeyCount(client, 2n);
    record(await comparableResult(client.lock.unlock({ key: bytes("l/1") })));
    record(await second);
    record(await readAllKeys(client));
    record(await comparableResult(client.lock.unlock({ key: bytes("l/2") })));
    record(await comparableResult(client.lock.unlock({ key: bytes("l/2") })));
    record(await readAllKeys(client));
  },
  "a canceled waiter leaves the queue, and the others keep their order": async (client, record) => {
    for (const ID of [1n, 2n, 3n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    await client.lock.lock({ name: bytes("l"), lease: 1n });
    const waitAbort = new AbortController();
    const second = comparableResult(
      client.lock.lock({ name: bytes("l"), lease: 2n }, { timeoutMs: WAIT_TIMEOUT_MS, signal: waitAbort.signal }),
    );
    await waitForKeyCount(client, 2n);
    const third = comparableResult(client.lock.lock({ name: bytes("l"), lease: 3n }, { timeoutMs: WAIT_TIMEOUT_MS }));
    await waitForKeyCount(client, 3n);
    // Cancel explicitly, because a deadline could expire before the call has joined the queue.
    waitAbort.abort();
    record(await second);
    await waitForKeyCount(client, 2n);
    await client.lock.unlock({ key: bytes("l/1") });
    record(await third);
    record(await readAllKeys(client));
  },
  "a waiter whose lease is revoked does not get the lock": async (client, record) => {
    for (const ID of [1n, 2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    await client.lock.lock({ name: bytes("l"), lease: 1n });
    const second = comparableResult(client.lock.lock({ name: bytes("l"), lease: 2n }, { timeoutMs: WAIT_TIMEOUT_MS }));
    await waitForKeyCount(client, 2n);
    await client.lease.leaseRevoke({ ID: 2n });
    await client.lease.leaseRevoke({ ID: 1n });
    record(await second);
    record(await readAllKeys(client));
  },
  "a lock request without a lease gets a 60-second lease": async (client, record) => {
    const { key } = await client.lock.lock({ name: bytes("l") });
    const { leases } = await client.lease.leaseLeases({});
    const ID = leases[0]?.ID ?? 0n;
    record([leases.length, Buffer.from(key).toString() === `l/${ID.toString(16)}`]);
    const { grantedTTL, keys } = await client.lease.leaseTimeToLive({ ID, keys: true });
    record([String(grantedTTL), keys.length]);
  },
  "invalid requests get the same responses": async (client, record) => {
    record(await comparableResult(client.lock.lock({ name: bytes("l"), lease: 99n })));
    record(await comparableResult(client.lock.unlock({ key: bytes("") })));
    record(await comparableResult(client.election.campaign({ name: bytes("e"), lease: 99n, value: bytes("v") })));
    record(await comparableResult(client.election.leader({ name: bytes("e") })));
    record(await comparableResult(client.election.proclaim({ value: bytes("v") })));
    record(await comparableResult(client.election.resign({})));
    const unknownLeader = { name: bytes("e"), key: bytes("e/7"), rev: 3n, lease: 7n };
    record(await comparableResult(client.election.proclaim({ leader: unknownLeader, value: bytes("v") })));
    record(await comparableResult(client.election.resign({ leader: unknownLeader })));
    record(
      await comparableResult(
        client.election.proclaim({ leader: { ...unknownLeader, key: bytes("") }, value: bytes("v") }),
      ),
    );
    record(await comparableResult(client.election.resign({ leader: { ...unknownLeader, key: bytes("") } })));
    record(await readAllKeys(client));
  },
  "a lock or election may have an empty name": async (client, record) => {
    await client.lease.leaseGrant({ ID: 255n, TTL: 60n });
    record(await comparableResult(client.lock.lock({ lease: 255n })));
    record(await comparableResult(client.election.leader({})));
  },
  "a candidate wins, proclaims, campaigns again and resigns": async (client, record) => {
    for (const ID of [1n, -2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    const campaignResponse = await client.election.campaign({ name: bytes("e"), lease: 1n, value: bytes("one") });
    record(comparable(campaignResponse));
    const { leader } = campaignResponse;
    if (!leader) throw new Error("a successful campaign must return a leader key");
    record(await comparableResult(client.election.leader({ name: bytes("e") })));
    record(await comparableResult(client.election.proclaim({ leader, value: bytes("more") })));
    record(
      await comparableResult(client.election.campaign({ name: bytes("e"), lease: 1n, value: bytes("once more") })),
    );
    record(await comparableResult(client.election.leader({ name: bytes("e") })));
    const next = comparableResult(
      client.election.campaign({ name: bytes("e"), lease: -2n, value: bytes("two") }, { timeoutMs: WAIT_TIMEOUT_MS }),
    );
    await waitForKeyCount(client, 2n);
    record(await comparableResult(client.election.resign({ leader })));
    record(await next);
    record(await comparableResult(client.election.leader({ name: bytes("e") })));
    record(await comparableResult(client.election.resign({ leader })));
    record(await comparableResult(client.election.proclaim({ leader, value: bytes("too late") })));
    record(await readAllKeys(client));
  },
  "a canceled candidate leaves the queue": async (client, record) => {
    for (const ID of [1n, 2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    await client.election.campaign({ name: bytes("e"), lease: 1n, value: bytes("one") });
    const waitAbort = new AbortController();
    const second = comparableResult(
      client.election.campaign(
        { name: bytes("e"), lease: 2n, value: bytes("two") },
        { timeoutMs: WAIT_TIMEOUT_MS, signal: waitAbort.signal },
      ),
    );
    await waitForKeyCount(client, 2n);
    waitAbort.abort();
    record(await second);
    await waitForKeyCount(client, 1n);
    record(await readAllKeys(client));
  },
  "an observer receives every new leader and proclaimed value": async (client, record) => {
    for (const ID of [1n, 2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
    const observed = client.election.observe({ name: bytes("e") });
    const next = async (): Promise<void> => {
      const { value } = await observed[Symbol.asyncIterator]().next();
      record(comparable(value));
    };
    const { leader } = await client.election.campaign({ name: bytes("e"), lease: 1n, value: bytes("one") });
    if (!leader) throw new Error("a successful campaign must return a leader key");
    await next();
    await client.election.proclaim({ leader, value: bytes("more") });
    await next();
    const second = client.election.campaign(
      { name: bytes("e"), lease: 2n, value: bytes("two") },
      { timeoutMs: WAIT_TIMEOUT_MS },
    );
    await waitForKeyCount(client, 2n);
    await client.election.resign({ leader });
    await second;
    await next();
    observed.cancel();
  },
};

describe("locks and elections behave as in etcd", () => {
  test.each(Object.entries(scenarios))("%s", async (_, scenario) => {
    const servers = await Promise.all([startEtcd(tempFolder()), startKvorum(tempFolder())]);
    const [theirs, ours] = await Promise.all(
      servers.map(async ({ clientUrl }) => {
        const client = new Client({ endpoints: [clientUrl] });
        const lines: unknown[] = [];
        await scenario(client, (line) => lines.push(line));
        client.close();
        return lines;
      }),
    );
    expect(theirs?.length).toBeGreaterThan(0);
    expect(ours).toEqual(theirs);
  });
});
