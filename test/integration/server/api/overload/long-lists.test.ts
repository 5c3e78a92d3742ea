import { expect, test } from "vitest";
import { KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { Connection } from "#/test/support/clients/raw-connection.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { processMemory } from "#/test/support/processes/process-stats.ts";
import { reportedMemoryLimit, SMALL_MEMORY_MIB } from "#/test/support/processes/reported-memory-limit.ts";

const LEASE = 1n;
const CALLS = 400;

const times = (count, call) => Promise.all(Array.from({ length: count }, (_, index) => call(index)));
const put = (key, lease) => ({ request: { case: "requestPut", value: { key: Buffer.from(key), lease } } });
const list = { request: { case: "requestRange", value: { key: Buffer.from("k"), rangeEnd: Buffer.from("l") } } };

async function addKeys(connection) {
  await connection.call(Lease.method.leaseGrant, { ID: LEASE, TTL: 600n });
  await times(80, (batch) => {
    const success = Array.from({ length: 125 }, (_, index) => put(`k/${batch}/${index}`, LEASE));
    return connection.call(KV.method.txn, { success });
  });
}

async function addLeases(connection) {
  for (let batch = 0; batch < 100; batch++)
    await times(300, () => connection.call(Lease.method.leaseGrant, { TTL: 600n }));
}

test.each([
  ["writes that list 10,000 keys", addKeys, KV.method.txn, { success: [put("other", 0n), list] }],
  ["requests for the 10,000 keys of a lease", addKeys, Lease.method.leaseTimeToLive, { ID: LEASE, keys: true }],
  ["lists of 30,000 leases", addLeases, Lease.method.leaseLeases, {}],
])(
  `a member with 256 MiB serves ${CALLS} concurrent %s`,
  async (_, fill, method, request) => {
    const cluster = await startCluster({
      binary: serverBinary("kvorum"),
      size: 1,
      flags: ["--unsafe-no-fsync"],
      wrapper: () => reportedMemoryLimit(SMALL_MEMORY_MIB),
    });
    const connection = new Connection(cluster.member(0).clientUrl, "127.0.0.1");
    atEnd(() => connection.close());
    await fill(connection);
    const { pid } = cluster.member(0);
    const overrun = Promise.withResolvers();
    const timer = setInterval(() => {
      if (processMemory(pid).anonymous > SMALL_MEMORY_MIB * 2 ** 20)
        overrun.resolve(["the member exceeded its memory"]);
    }, 50);
    const calls = times(CALLS, () => connection.call(method, request).then(() => "OK", String));
    const outcomes = await Promise.race([calls, overrun.promise]).finally(() => clearInterval(timer));
    expect([...new Set(outcomes)]).toEqual(["OK"]);
  },
  120_000,
);
