import { connect, constants } from "node:http2";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { KV, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { NEWER_ETCD } from "#/tools/programs/etcd-binaries.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { run } from "#/test/support/members/etcd-binaries.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { metricFamilies } from "#/test/support/metrics/metric-families.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

const GRPC_HEADERS = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

/**
 * Returns the nonzero counts in a metric family, keyed by the value of `groupLabel`. Includes only the series that have
 * `requiredLabels`.
 */
async function countsByLabel(
  { clientUrl }: ClusterMember,
  family: string,
  groupLabel: string,
  requiredLabels = {},
): Promise<object> {
  const { samples = [] } = metricFamilies(await (await fetch(`${clientUrl}/metrics`)).text()).get(family) ?? {};
  const matching = samples.filter(
    ({ name, labels, value }) =>
      value > 0 &&
      [family, `${family}_count`].includes(name) &&
      Object.entries(requiredLabels).every(([label, text]) => labels[label] === text),
  );
  return Object.fromEntries(matching.map(({ labels, value }) => [labels[groupLabel] ?? "", value]));
}

/** Renews lease 9 once and cancels the stream. */
async function cancelKeepAlive({ clientUrl }: ClusterMember, headers: object): Promise<void> {
  const session = connect(clientUrl);
  onTestFinished(() => session.destroy());
  const path = "/etcdserverpb.Lease/LeaseKeepAlive";
  const cancel = new AbortController();
  const stream = session.request({ ...GRPC_HEADERS, ":path": path, ...headers }, { signal: cancel.signal });
  stream.write(Buffer.from("00000000020809", "hex"));
  await once(stream, "data");
  cancel.abort();
  await once(stream, "error");
  expect(stream.rstCode).toBe(constants.NGHTTP2_CANCEL);
}

test.each(["etcd-3.7", "source-3.7"])(
  "%s has the metrics, log fields and snapshot version of etcd 3.7",
  async (server) => {
    const cluster = await startCluster({ binary: serverBinary(server), size: 1 });
    const member = cluster.member(0);
    const { client } = member;
    const handledCounts = (method: string, groupLabel: string): Promise<object> =>
      countsByLabel(member, "grpc_server_handled_total", groupLabel, { grpc_method: method });

    await client.call(Lease.method.leaseGrant, { ID: 9n, TTL: 100n });
    for (const headers of [{}, { hasleader: "true" }]) await cancelKeepAlive(member, headers);
    await expect.poll(() => handledCounts("LeaseKeepAlive", "grpc_code"), { timeout: 10_000 }).toEqual({ Canceled: 2 });

    for (const value of ["1", "2", "3"]) await client.put("a", value);
    await client.call(KV.method.compact, { revision: 4n, physical: true });
    await member.logged("finished scheduled compaction");
    expect(readFileSync(member.logPath, "utf8")).toContain('"number-of-keys-compacted":2,');

    for await (const { rangeResponse } of client.stream(KV.method.rangeStream, { key: bytes("a") }))
      expect(rangeResponse?.count).toBe(1n);
    await expect.poll(() => handledCounts("RangeStream", "grpc_type")).toEqual({ server_stream: 1 });
    expect(await countsByLabel(member, "etcd_server_client_requests_total", "type")).toMatchObject({ stream: 3 });
    expect(await countsByLabel(member, "etcd_server_range_duration_seconds", "success")).toEqual({ true: 1 });
    const durations = await countsByLabel(member, "etcd_server_request_duration_seconds", "type");
    expect(durations).toMatchObject({ Put: 3, LeaseGrant: 1, Compaction: 1 });
    expect(Object.keys(durations).filter((type) => type.startsWith("Range"))).toEqual([]);
    expect((await fetch(`${member.clientUrl}/v3/kv/rangestream`, { method: "POST", body: "{}" })).status).toBe(404);

    await expect.poll(async () => (await client.status()).storageVersion).toBe("3.7.0");
    const versions = new Set<string>();
    for await (const { version } of client.stream(Maintenance.method.snapshot, {})) versions.add(version);
    expect([...versions]).toEqual(["3.7.0"]);
  },
);

test.each(["etcd-3.7", "source-3.7"])(
  "%s records request and watch send durations as etcd 3.7 does",
  async (server) => {
    const flags = ["--watch-progress-notify-interval=200ms"];
    const cluster = await startCluster({ binary: serverBinary(server), size: 1, flags });
    const member = cluster.member(0);
    const { client } = member;
    const key = bytes("a");

    const session = connect(member.clientUrl);
    onTestFinished(() => session.destroy());
    const watch = session.request({ ...GRPC_HEADERS, ":path": "/etcdserverpb.Watch/Watch" });
    // An encoded request that watches the key "a".
    watch.write(Buffer.from("00000000050a030a0161", "hex"));
    await once(watch, "data");
    await Promise.all([once(watch, "data"), client.put("a", "1")]);
    const sendLoopCounts = (part: string): Promise<object> =>
      countsByLabel(member, `etcd_debugging_server_watch_send_loop_${part}_seconds`, "");
    for (const part of ["control_stream_duration", "watch_stream_duration", "watch_stream_duration_per_event"])
      await expect.poll(() => sendLoopCounts(part), { timeout: 10_000, message: part }).toEqual({ "": 1 });
    await expect.poll(() => sendLoopCounts("progress_duration"), { timeout: 10_000 }).not.toEqual({});
    watch.close();

    await client.range({ key });
    await expect(client.range({ key, revision: 99n })).rejects.toThrow("future revision");
    await client.call(KV.method.txn, { success: [{ request: { case: "requestRange", value: { key } } }] });
    await expect(client.call(KV.method.put, { key, lease: 5n })).rejects.toThrow("lease not found");
    const durationCounts = (success: string): Promise<object> =>
      countsByLabel(member, "etcd_server_request_duration_seconds", "type", { success });
    // A proposal that Raft has accepted counts as a success, even if applying it returns an error.
    expect(await durationCounts("true")).toMatchObject({ Put: 2, Range: 1, ReadonlyTxn: 1 });
    expect(await durationCounts("false")).toEqual({ Range: 1 });
  },
);

test.each(["etcd-3.7", "source-3.7"])("%s prints its version in the line that Kubernetes' scripts parse", (server) => {
  const [program, ...args] = serverBinary(server).command;
  const version = server === "etcd-3.7" ? NEWER_ETCD.slice(1) : "3.7.5";
  expect(run(program, [...args, "--version"]).split("\n")[0]).toBe(`etcd Version: ${version}`);
});
