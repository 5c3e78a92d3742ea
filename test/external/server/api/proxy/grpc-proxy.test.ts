import { create } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { Client } from "#/server/client/client.ts";
import {
  CompareSchema,
  TxnRequestSchema,
  WatchCreateRequest_FilterType as FilterType,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startEtcd } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { comparable, comparableResult } from "./comparable.ts";
import { startProxy, type Implementation, type RunningProxy } from "#/test/support/members/running-proxy.ts";
import { openWatchStream } from "./watch-stream.ts";

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

const GROUP_FLAGS = ["--resolver-prefix=group", "--resolver-ttl=5"];

interface ProxyFixture {
  readonly proxyImplementation: Implementation;
  readonly member: ClusterMember;
  /** A client that connects directly to the member. */
  readonly direct: Client;
  readonly proxy: RunningProxy;
  /** A client that connects through the proxy. */
  readonly client: Client;
}

interface Scenario {
  readonly flags?: readonly string[];
  run(fixture: ProxyFixture, record: (line: unknown) => void): Promise<void>;
}

const put = (key: string, value = "v") => ({ key: bytes(key), value: bytes(value) });
const putOp = (key: string) => ({ request: { case: "requestPut", value: put(key) } }) as const;
const compareVersion = (key: string, value: bigint, result = 0) =>
  create(CompareSchema, { key: bytes(key), targetUnion: { case: "version", value }, result });
const rangeOp = (key: string) => ({ request: { case: "requestRange", value: { key: bytes(key) } } }) as const;

const scenarios: Record<string, Scenario> = {
  "writes, reads, deletes and compacts keys, and forwards error messages unchanged": {
    async run({ client }, record) {
      for (const key of ["a", "b", "c"]) record(await comparableResult(client.kv.put({ ...put(key), prevKv: true })));
      record(await comparableResult(client.kv.put({ ...put("a", "w"), prevKv: true })));
      record(await comparableResult(client.kv.range({ ...ALL_KEYS, limit: 2n, sortOrder: 2, sortTarget: 0 })));
      record(await comparableResult(client.kv.range({ key: bytes("a"), revision: 2n })));
      record(await comparableResult(client.kv.deleteRange({ key: bytes("b"), rangeEnd: bytes("d"), prevKv: true })));
      const compare = [compareVersion("a", 2n)];
      record(
        await comparableResult(
          client.kv.txn({ compare, success: [putOp("t"), rangeOp("a")], failure: [rangeOp("b")] }),
        ),
      );
      record(await comparableResult(client.kv.txn({ compare: [compareVersion("a", 2n, 3)], failure: [rangeOp("t")] })));
      record(await comparableResult(client.kv.compact({ revision: 4n })));
      record(await comparableResult(client.kv.range({ ...ALL_KEYS, revision: 3n })));
      record(await comparableResult(client.kv.range({ ...ALL_KEYS, revision: 3n, serializable: true })));
      record(await comparableResult(client.kv.range({ ...ALL_KEYS, revision: 99n })));
      record(await comparableResult(client.kv.put({ value: bytes("v") })));
      record(await comparableResult(client.kv.put({ ...put("l"), lease: 77n })));
      record(await comparableResult(client.kv.txn({ success: [putOp("x"), putOp("x")] })));
    },
  },
  "serializable reads come from the cache until their keys change through the proxy": {
    async run(fixture, record) {
      const { client } = fixture;
      const read = (key: string, rangeEnd = "") =>
        comparableResult(client.kv.range({ key: bytes(key), rangeEnd: bytes(rangeEnd), serializable: true }));
      await client.kv.put(put("a", "1"));
      record(await read("a"));
      // Kvorum's entries expire, so a slow machine may need several reads for a hit.
      await expect
        .poll(() => read("a").then(() => fixture.proxy.readMetric("etcd_grpc_proxy_cache_hits_total")))
        .toBeGreaterThan(0);
      await client.kv.put(put("b"));
      record(await read("a", "c"));
      await client.kv.put(put("a", "3"));
      record([await read("a"), await read("a", "c")]);
      await client.kv.deleteRange({ key: bytes("a"), rangeEnd: bytes("c") });
      record([await read("a"), await read("a", "c")]);
      await client.kv.txn({ success: [putOp("a")] });
      record([await read("a"), await read("a", "c")]);
    },
  },
  "watchers of the same key get the same events, with their own options and filters applied": {
    async run({ client, direct }, record) {
      const stream = openWatchStream(client);
      const other = openWatchStream(client);
      await stream.create({ key: bytes("w") });
      await stream.create({ key: bytes("w"), prevKv: true });
      await other.create({ key: bytes("w"), filters: [FilterType.NOPUT] });
      await stream.waitFor({ responses: 2 });
      await other.waitFor({ responses: 1 });
      await client.kv.put(put("w", "1"));
      await direct.kv.put(put("w", "2"));
      await direct.kv.txn({ success: [putOp("w1"), putOp("w")] });
      await client.kv.deleteRange({ key: bytes("w") });
      await stream.waitFor({ events: 8 });
      await other.waitFor({ events: 1 });
      await stream.cancel(0n);
      await stream.waitFor({ cancellations: 1 });
      await client.kv.put(put("w", "5"));
      await stream.waitFor({ events: 9 });
      record([stream.summarize(), other.summarize()]);
    },
  },
  "watches start from past revisions, on a range and on all keys": {
    async run({ client }, record) {
      for (const key of ["a", "b", "c"]) await client.kv.put(put(key));
      const stream = openWatchStream(client);
      await stream.create({ key: bytes("a"), rangeEnd: bytes("c"), startRevision: 2n });
      await stream.waitFor({ events: 2 });
      await stream.create({ key: bytes("b"), rangeEnd: Uint8Array.of(0), startRevision: 3n });
      await stream.waitFor({ events: 4 });
      await stream.create({ rangeEnd: Uint8Array.of(0), startRevision: 4n });
      await stream.waitFor({ events: 5 });
      await client.kv.put(put("b", "2"));
      await stream.waitFor({ events: 8 });
      record(stream.summarize());
    },
  },
  "a watch on a compacted revision is canceled with the compaction revision": {
    async run({ client }, record) {
      for (const value of ["1", "2", "3"]) await client.kv.put(put("a", value));
      await client.kv.compact({ revision: 4n });
      const stream = openWatchStream(client);
      await stream.create({ key: bytes("a"), startRevision: 2n });
      await stream.waitFor({ responses: 2 });
      record(stream.summarize());
    },
  },
  "a watch with an empty range or a negative revision is rejected": {
    async run({ client }, record) {
      const stream = openWatchStream(client);
      await stream.create({ key: bytes("b"), rangeEnd: bytes("a") });
      await stream.waitFor({ responses: 1 });
      await stream.create({ key: bytes("b"), startRevision: -1n });
      await stream.waitFor({ responses: 2 });
      await stream.create({ key: bytes("b") });
      await stream.waitFor({ responses: 3 });
      record(stream.summarize());
    },
  },
  "many watchers of a key share one watch on the member": {
    async run({ client, proxy, direct }, record) {
      const streams = Array.from({ length: 4 }, () => openWatchStream(client));
      for (const stream of streams) await stream.create({ key: bytes("w") });
      for (const stream of streams) await stream.waitFor({ responses: 1 });
      for (const [index, value] of ["1", "2", "3", "4", "5"].entries()) {
        await direct.kv.put(put("w", value));
        for (const stream of streams) await stream.waitFor({ events: index + 1 });
      }
      record(streams.map((stream) => stream.summarize()));
      // The member sees only the proxy's watchers. These include one on another key, which the proxy uses to monitor
      // the leader.
      const countWatchers = async (): Promise<number> => {
        const text = await (await fetch(`${await memberClientUrl(proxy, direct)}/metrics`)).text();
        return seriesValue(text, "etcd_debugging_mvcc_watcher_total") ?? Number.NaN;
      };
      record((await countWatchers()) <= 3);
    },
  },
  "leases are granted, renewed, described, listed and revoked": {
    async run({ client }, record) {
      record(await comparableResult(client.lease.leaseGrant({ ID: 7n, TTL: 60n })));
      record(await comparableResult(client.lease.leaseGrant({ ID: 7n, TTL: 60n })));
      await client.kv.put({ ...put("l"), lease: 7n });
      const stream = client.lease.leaseKeepAlive();
      const responses = stream[Symbol.asyncIterator]();
      for (let round = 0; round < 2; round++) {
        await stream.send({ ID: 7n });
        const { value } = (await responses.next()) as { value: { ID: bigint; TTL: bigint } };
        record(comparable([value.ID, value.TTL]));
      }
      stream.cancel();
      const { grantedTTL, keys } = await client.lease.leaseTimeToLive({ ID: 7n, keys: true });
      record(comparable([grantedTTL, keys]));
      record(await comparableResult(client.lease.leaseLeases({})));
      record(await comparableResult(client.lease.leaseRevoke({ ID: 7n })));
      record(await comparableResult(client.lease.leaseRevoke({ ID: 7n })));
      record(await comparableResult(client.lease.leaseTimeToLive({ ID: 7n })));
      record(await comparableResult(client.kv.range(ALL_KEYS)));
    },
  },
  "the namespace prefix is added to keys in requests and removed in responses": {
    flags: ["--namespace=ns/"],
    async run({ client, direct }, record) {
      await direct.kv.put(put("outside"));
      await direct.kv.put(put("ns0"));
      const stream = openWatchStream(client);
      await stream.create({ key: bytes("a"), rangeEnd: Uint8Array.of(0), prevKv: true });
      await stream.waitFor({ responses: 1 });
      await direct.lease.leaseGrant({ ID: 9n, TTL: 60n });
      await direct.kv.put({ ...put("other"), lease: 9n });
      record(await comparableResult(client.kv.put({ ...put("a"), lease: 9n })));
      record(await comparableResult(client.kv.put({ ...put("a", "2"), lease: 9n, prevKv: true })));
      record(await comparableResult(client.kv.put(put("b"))));
      record(await comparableResult(client.kv.range(ALL_KEYS)));
      const compare = [compareVersion("a", 2n)];
      const nested = create(TxnRequestSchema, { success: [putOp("d"), rangeOp("a")] });
      const inner = { request: { case: "requestTxn", value: nested } } as const;
      record(await comparableResult(client.kv.txn({ compare, success: [putOp("c"), rangeOp("a"), inner] })));
      record(
        await comparableResult(client.kv.deleteRange({ key: bytes("b"), rangeEnd: Uint8Array.of(0), prevKv: true })),
      );
      record(await comparableResult(client.kv.put({ value: bytes("v") })));
      const { keys } = await client.lease.leaseTimeToLive({ ID: 9n, keys: true });
      record(comparable(keys));
      await stream.waitFor({ events: 8 });
      record(stream.summarize());
      record(await comparableResult(direct.kv.range(ALL_KEYS)));
    },
  },
  "the member list shows the proxy itself": {
    async run({ client, proxy }, record) {
      const { members } = await client.cluster.memberList({});
      record(comparable(members.map(({ clientURLs, name }) => [clientURLs[0] === proxy.address, name])));
    },
  },
  "the member list shows the real members if the advertised URL is empty": {
    flags: ["--advertise-client-url="],
    async run({ client, member, proxy }, record) {
      const { members } = await client.cluster.memberList({});
      record(members.map(({ clientURLs, name }) => [clientURLs[0] === member.clientUrl, name]));
      record(await proxy.fetchPage("/proxy/health"));
    },
  },
  "a group of proxies registers under its prefix and appears in the member list": {
    flags: GROUP_FLAGS,
    async run({ client, direct, member, proxyImplementation, proxy }, record) {
      const second = await startGrpcProxy(proxyImplementation, member, GROUP_FLAGS);
      const maskAddresses = (text: string): string =>
        text.replaceAll(proxy.address, "first").replaceAll(second.address, "second");
      const listed = await waitUntil("both proxies are in the member list", async () => {
        const { members } = await second.client.cluster.memberList({});
        return members.length === 2 ? members : undefined;
      });
      record(listed.map(({ clientURLs, name }) => `${maskAddresses(clientURLs.join())} ${name}`).toSorted());
      const { kvs } = await direct.kv.range(ALL_KEYS);
      const records = kvs.map(({ key, value, lease }) => JSON.stringify(comparable([key, value, lease !== 0n])));
      record(records.map(maskAddresses).toSorted());
      second.kill();
      await waitUntil("the killed proxy leaves the member list", async () => {
        const { members } = await client.cluster.memberList({});
        return members.length === 1 ? true : undefined;
      });
    },
  },
  "users log in through the proxy, and their permissions are enforced": {
    async run({ client }, record) {
      for (const name of ["root", "reader"]) await client.auth.userAdd({ name, password: "p" });
      await client.auth.roleAdd({ name: "r" });
      await client.auth.roleAdd({ name: "root" });
      const perm = { permType: 0, key: bytes("r"), rangeEnd: bytes("s") };
      await client.auth.roleGrantPermission({ name: "r", perm });
      await client.auth.userGrantRole({ user: "reader", role: "r" });
      await client.auth.userGrantRole({ user: "root", role: "root" });
      await client.auth.authEnable({});
      record(await comparableResult(client.kv.range({ key: bytes("r") })));
      const { token } = await client.auth.authenticate({ name: "reader", password: "p" });
      const metadata = { token };
      record(await comparableResult(client.auth.authenticate({ name: "reader", password: "wrong" })));
      record(await comparableResult(client.kv.put(put("r"), { metadata })));
      record(await comparableResult(client.kv.range({ key: bytes("r") }, { metadata })));
      record(await comparableResult(client.kv.range({ key: bytes("x") }, { metadata })));
      const { token: root } = await client.auth.authenticate({ name: "root", password: "p" });
      const stream = openWatchStream(client, token);
      await stream.create({ key: bytes("r") });
      await stream.waitFor({ responses: 1 });
      await stream.create({ key: bytes("x") });
      await stream.waitFor({ responses: 2 });
      await client.kv.put(put("r"), { metadata: { token: root } });
      await stream.waitFor({ events: 1 });
      record(stream.summarize());
      record(await comparableResult(client.auth.userList({}, { metadata: { token: root } })));
    },
  },
  "forwards lock, election and maintenance calls": {
    async run({ client }, record) {
      for (const ID of [1n, 2n]) await client.lease.leaseGrant({ ID, TTL: 60n });
      record(await comparableResult(client.lock.lock({ name: bytes("l"), lease: 1n })));
      const second = comparableResult(client.lock.lock({ name: bytes("l"), lease: 2n }, { timeoutMs: 500 }));
      record(String(await second).split(":")[0]);
      await waitUntil("the timed-out waiter has left the queue", async () =>
        (await client.kv.range({ ...ALL_KEYS, countOnly: true })).count === 1n ? true : undefined,
      );
      record(await comparableResult(client.lock.unlock({ key: bytes("l/1") })));
      record(await comparableResult(client.election.campaign({ name: bytes("e"), lease: 1n, value: bytes("me") })));
      for await (const leader of client.election.observe({ name: bytes("e") })) {
        record(comparable(leader.kv?.value));
        break;
      }
      const { version } = await client.maintenance.status({});
      record(version.startsWith("3.6."));
      record(await comparableResult(client.maintenance.alarm({ action: 0 })));
      let size = 0;
      for await (const { blob } of client.maintenance.snapshot({})) size += blob.length;
      record(size > 10_000);
    },
  },
  "serves health and metrics over HTTP": {
    async run({ proxy, member }, record) {
      // Each health endpoint queries the member with a one-second timeout, so a busy machine may need several attempts.
      const fetchWithRetry = (path: string) =>
        waitUntil(`${path} responds in time`, async () => {
          const page = await proxy.fetchPage(path);
          return page.startsWith("503") ? undefined : page;
        });
      for (const path of ["/health", "/proxy/health", "/nowhere"]) record(await fetchWithRetry(path));
      const [proxyMetrics, memberMetrics] = [
        await proxy.fetchPage("/proxy/metrics"),
        await proxy.fetchPage("/metrics"),
      ];
      record(proxyMetrics.match(/^# TYPE etcd_grpc_proxy_.*$/gm)?.toSorted());
      record([/^etcd_server_has_leader 1$/m.test(memberMetrics), proxyMetrics.includes("grpc_server_started_total")]);
      await member.stop();
      const unhealthyPage = await waitUntil("the proxy detects the stopped member", async () => {
        const page = await proxy.fetchPage("/health");
        return page.startsWith("503") ? page : undefined;
      });
      record(unhealthyPage.slice(0, 40));
    },
  },
};

function startGrpcProxy(
  implementation: Implementation,
  member: ClusterMember,
  flags: readonly string[],
): Promise<RunningProxy> {
  return startProxy(implementation, "grpc-proxy", [member.clientUrl.replace("http://", "")], ...flags);
}

/** Returns the client URL that the member advertises. */
async function memberClientUrl(_proxy: RunningProxy, direct: Client): Promise<string> {
  const { members } = await direct.cluster.memberList({});
  return members[0]!.clientURLs[0]!;
}

async function runScenario(implementation: Implementation, scenario: Scenario): Promise<readonly unknown[]> {
  const member = await startEtcd(tempFolder());
  const proxy = await startGrpcProxy(implementation, member, scenario.flags ?? []);
  const direct = new Client({ endpoints: [member.clientUrl] });
  const lines: unknown[] = [];
  try {
    await scenario.run({ proxyImplementation: implementation, member, direct, proxy, client: proxy.client }, (line) =>
      lines.push(line),
    );
  } catch (error) {
    throw new Error(
      `${implementation}, after ${JSON.stringify(lines)}: ${String(error)}\n${proxy.log().slice(-2000)}`,
      {
        cause: error,
      },
    );
  } finally {
    direct.close();
  }
  return lines;
}

describe("Kvorum's grpc-proxy in front of a real etcd member behaves like etcd's proxy", () => {
  test.each(Object.entries(scenarios))("%s", async (_title, scenario) => {
    const expected = await runScenario("etcd", scenario);
    expect(await runScenario("kvorum", scenario)).toEqual(expected);
  });
});
