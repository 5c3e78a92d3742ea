import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, type Settings } from "node:http2";
import { Client as GrpcClient, credentials, type ServiceError } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import type { Compatibility } from "#/server/lib/base/compatibility.ts";
import { Client } from "#/server/client/client.ts";
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  DowngradeRequest_DowngradeAction as Action,
  Maintenance,
  RangeRequest_SortTarget,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { TestCA } from "#/test/support/tls/certificates.ts";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { comparableResponse } from "#/test/support/clients/comparable-responses.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import type { FlagRow, LogRow, SpanRow } from "#/test/support/members/flag-row.ts";
import { hashAgreement } from "#/test/support/clients/hash-agreement.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startServer, startCluster } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const key = bytes("k");
const keysOnly = { key, keysOnly: true };

/** The calls whose responses differ between 3.6 and 3.7, preceded by the calls that set them up. */
const CALLS: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  grant: ({ lease }) => lease.leaseGrant({ ID: 77n, TTL: 600n }),
  put: ({ kv }) => kv.put({ key, value: bytes("v"), lease: 77n }),
  "keys only, sorted by value": ({ kv }) => kv.range({ ...keysOnly, sortTarget: RangeRequest_SortTarget.VALUE }),
  "put with a missing key and lease": ({ kv }) =>
    kv.txn({
      success: [{ request: { case: "requestPut", value: { key: bytes("no"), ignoreValue: true, lease: 5n } } }],
    }),
  "downgrade to 3.5": ({ maintenance }) => maintenance.downgrade({ action: Action.VALIDATE, version: "3.5" }),
  "downgrade to 3.6": ({ maintenance }) => maintenance.downgrade({ action: Action.VALIDATE, version: "3.6" }),
  versions: async ({ maintenance }) => {
    const { version, storageVersion } = await maintenance.status({});
    return { version, storageVersion };
  },
  alarms: async ({ maintenance }) => {
    await maintenance.alarm({ action: AlarmRequest_AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE });
    const { errors } = await maintenance.status({});
    // Go's protobuf library randomly doubles spaces.
    return { errors: errors.map((text) => text.replace("  ", " ")) };
  },
  "auth status without credentials": async ({ auth }) => {
    await auth.userAdd({ name: "root", options: { noPassword: true } });
    await auth.userGrantRole({ user: "root", role: "root" });
    await auth.authEnable({});
    return auth.authStatus({});
  },
};

/**
 * Maps each difference between 3.6 and 3.7 to the name of the response that demonstrates it. The type requires an entry
 * for every difference, except those in flags, logs and spans, and the stream limit with TLS. The last test covers that
 * limit.
 */
const RESPONSE_BY_DIFFERENCE: Readonly<
  Record<Exclude<keyof Compatibility, FlagRow | LogRow | SpanRow | "maxTlsStreams">, string>
> = {
  version: "versions",
  release: "downgrade to 3.6",
  txnPutReportsMissing: "put with a missing key and lease",
  authStatusNeedsRoot: "auth status without credentials",
  alarmSuffix: "alarms",
  decodeErrorText: "malformed request",
  hasLatencyMetrics: "etcd_server_request_duration_seconds",
  hasV2StoreMetrics: "etcd_debugging_store_writes_total",
};

function sendRawRequest(endpoint: string, method: string, hex: string): Promise<ServiceError | null> {
  const client = new GrpcClient(new URL(endpoint).host, credentials.createInsecure());
  onTestFinished(() => client.close());
  return new Promise((resolve) => {
    client.makeUnaryRequest(`/etcdserverpb.${method}`, (text) => Buffer.from(text, "hex"), String, hex, resolve);
  });
}

async function fetchVersions(url: string): Promise<unknown> {
  return (await fetch(`${url}/version`)).json();
}

async function expectVersion(urls: readonly string[], version: string): Promise<void> {
  for (const url of urls)
    await expect.poll(() => fetchVersions(url)).toMatchObject({ etcdcluster: version, storage: version });
}

async function collectResponses(server: string, version: string): Promise<readonly string[]> {
  const { clientUrl } = await startServer(serverBinary(server).command, tempFolder());
  await expectVersion([clientUrl], version);
  const client = new Client({ endpoints: [clientUrl] });
  onTestFinished(() => client.close());
  const responses = [JSON.stringify(await fetchVersions(clientUrl))];
  for (const [name, make] of Object.entries(CALLS))
    responses.push(`${name}: ${(await comparableResponse({ name, make }, client)).text}`);
  const error = await sendRawRequest(clientUrl, "KV/Range", "ffffff");
  // Some builds of Go's protobuf library write a non-breaking space.
  responses.push(`malformed request: ${String(error?.details.replace("\u00A0", " "))}`);
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  for (const family of [RESPONSE_BY_DIFFERENCE.hasLatencyMetrics, RESPONSE_BY_DIFFERENCE.hasV2StoreMetrics])
    responses.push(`${family}: ${String(metrics.includes(`# TYPE ${family} `))}`);
  return responses;
}

test("where etcd 3.6 and 3.7 differ, a member responds like the release of its compatibility mode", async () => {
  const [etcd36Responses, kvorum36Responses, etcd37Responses, kvorum37Responses] = await Promise.all([
    collectResponses("etcd", "3.6.0"),
    collectResponses("source", "3.6.0"),
    collectResponses("etcd-3.7", "3.7.0"),
    collectResponses("source-3.7", "3.7.0"),
  ]);
  expect(kvorum36Responses).toEqual(etcd36Responses);
  expect(kvorum37Responses).toEqual(etcd37Responses);
  const changed = etcd37Responses
    .filter((response) => !etcd36Responses.includes(response))
    .map((response) => response.split(":")[0]);
  expect(changed).toEqual(expect.arrayContaining(Object.values(RESPONSE_BY_DIFFERENCE)));
  expect(changed).toHaveLength(10);
});

// etcd 3.7 omits the lease by mistake (etcd#22209). Vitess's locks need it.
test.each(["etcd", "source", "source-3.7"])("%s returns the lease in a keys-only range", async (server) => {
  const { clientUrl } = await startServer(serverBinary(server).command, tempFolder());
  const client = new Client({ endpoints: [clientUrl] });
  onTestFinished(() => client.close());
  await CALLS.grant(client);
  await CALLS.put(client);
  const { responses } = await client.kv.txn({ success: [{ request: { case: "requestRange", value: keysOnly } }] });
  const descending = await client.kv.range({ ...keysOnly, sortOrder: 2 });
  const current = await client.kv.range(keysOnly);
  await client.kv.put({ key });
  const earlier = await client.kv.range({ ...keysOnly, revision: 2n });
  for (const { kvs } of [responses[0].response.value, descending, current, earlier])
    expect(kvs.map(({ lease, value }) => [lease, value.length])).toEqual([[77n, 0]]);
});

test.each([
  ["KV/Range", "ffffff", "proto: cannot parse invalid wire-format data"],
  ["Auth/UserAdd", "0a01ff120161", "string field contains invalid UTF-8"],
  ["Cluster/MemberAdd", "0a01ff", "string field contains invalid UTF-8"],
])("%s rejects the bytes %s with the error message of etcd 3.7", async (method, hex, message) => {
  const { clientUrl } = await startServer(serverBinary("source-3.7").command, tempFolder());
  const error = await sendRawRequest(clientUrl, method, hex);
  expect(error).toMatchObject({ code: 13, details: `grpc: error unmarshalling request: ${message}` });
});

async function moveLeader(cluster: Cluster, member: ClusterMember): Promise<void> {
  const targetID = await new MembershipDriver(cluster).idOf(member);
  await expect
    .poll(async () => (await cluster.leader()).client.call(Maintenance.method.moveLeader, { targetID }))
    .toBeDefined();
  for (const { client, name } of cluster.members) {
    await expect.poll(() => client.put(name, member.name)).toBeDefined();
    // A 3.7 leader responds to a read once its followers have echoed the counter in its heartbeats.
    await expect.poll(() => client.range({ key: bytes(name) })).toMatchObject({ count: 1n });
  }
}

test("a cluster of Kvorum, etcd 3.6 and etcd 3.7 upgrades to 3.7 when its last 3.6 member leaves, and returns to 3.6 by a downgrade", async () => {
  // Every member that joins needs a snapshot.
  const flags = ["--strict-reconfig-check=false", "--snapshot-count=2", "--snapshot-catchup-entries=1"];
  const cluster = await startCluster({ binary: serverBinary("source"), size: 1, flags });
  const driver = new MembershipDriver(cluster);
  const join = async (server: string, snapshotSender: ClusterMember): Promise<ClusterMember> => {
    await moveLeader(cluster, snapshotSender);
    const member = await driver.add({ isLearner: true, binary: serverBinary(server) });
    onTestFinished(() => member.kill());
    await member.logged("applied snapshot");
    expect((await cluster.leader()).name).toBe(snapshotSender.name);
    await driver.promote(member);
    return member;
  };
  const first = cluster.member(0);
  const restart = async (release: string): Promise<void> => {
    await first.stop();
    first.start(`--compatibility=${release}`);
    await first.ready();
  };
  await expectVersion(cluster.endpoints, "3.6.0");
  const [etcd36Member, etcd37Member] = [await join("etcd", first), await join("etcd-3.7", first)];
  await driver.remove(await join("source", etcd36Member));
  await restart("3.7");
  for (const member of cluster.members) await moveLeader(cluster, member);
  expect((await hashAgreement(cluster.members)).isEqual).toBe(true);
  await expectVersion(cluster.endpoints, "3.6.0");

  await driver.remove(etcd36Member);
  await expectVersion(cluster.endpoints, "3.7.0");
  await join("source-3.7", etcd37Member);
  await expect(restart("3.6")).rejects.toThrow("--compatibility");
  await restart("3.7");
  const metrics = await (await fetch(`${first.clientUrl}/metrics`)).text();
  expect(metrics).toContain('etcd_cluster_version{cluster_version="3.7"} 1');

  await etcd37Member.client.call(Maintenance.method.downgrade, { action: Action.ENABLE, version: "3.6" }, 10_000);
  await expectVersion(cluster.endpoints, "3.6.0");
  await restart("3.6");
  await moveLeader(cluster, first);
  expect((await hashAgreement(cluster.members)).isEqual).toBe(true);
});

async function maxStreamsWithTls(server: string): Promise<number | undefined> {
  const testCA = await TestCA.make(tempFolder(), "streams");
  const tls = { caFile: testCA.caFile, ...(await testCA.issue("member", ["127.0.0.1"])) };
  const cluster = await startCluster({ binary: serverBinary(server), size: 1, tls });
  const [ca, cert, privateKey] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file));
  const session = connect(cluster.member(0).clientUrl, { ca, cert, key: privateKey });
  const [settings] = (await once(session, "remoteSettings")) as [Settings];
  session.destroy();
  return settings.maxConcurrentStreams;
}

test.each([
  ["etcd", "source", 2 ** 32 - 1],
  ["etcd-3.7", "source-3.7", 2 ** 31 - 1],
])("with TLS, a member allows as many concurrent streams as %s", async (etcdServer, kvorumServer, streams) => {
  expect(await Promise.all([etcdServer, kvorumServer].map(maxStreamsWithTls))).toEqual([streams, streams]);
});
