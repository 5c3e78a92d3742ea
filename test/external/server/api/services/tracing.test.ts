import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { SpanCollector, type CollectedSpan } from "#/test/support/metrics/span-collector.ts";

const TRACE_ID = "0af7651916cd43dd8448eb211c80319c";
const PARENT_SPAN_ID = "b7ad6b7169203331";
const SAMPLED = { metadata: { traceparent: `00-${TRACE_ID}-${PARENT_SPAN_ID}-01` } };
/** The connection attributes that etcd sets and Kvorum does not. */
const CONNECTION_ATTRIBUTES = /^(net\.sock|server)\./;

/** Starts a single member with tracing enabled, runs `work` against it and stops it. Returns the member's log. */
async function runWithTracing(
  server: string,
  flags: readonly string[],
  work: (client: Client) => Promise<unknown>,
): Promise<string> {
  const cluster = await startCluster({
    binary: serverBinary(server),
    size: 1,
    flags: ["--enable-distributed-tracing", ...flags],
  });
  const client = new Client({ endpoints: cluster.endpoints });
  await work(client).finally(() => client.close());
  await cluster.member(0).stop();
  return cluster.member(0).lastLog(100);
}

async function collectSpans(
  server: string,
  samplingRate: number,
  work: (client: Client) => Promise<unknown>,
): Promise<CollectedSpan[]> {
  using collector = new SpanCollector();
  const flags = {
    address: await collector.listen(),
    "service-name": "store",
    "instance-id": "one",
    "sampling-rate": samplingRate,
  };
  await runWithTracing(
    server,
    Object.entries(flags).map(([name, value]) => `--distributed-tracing-${name}=${String(value)}`),
    work,
  );
  return collector.spans;
}

async function runAllOperations({ kv, lease, watch, cluster }: Client, hasRangeStream: boolean): Promise<void> {
  const [key, rangeEnd] = [bytes("a"), bytes("z")];
  await lease.leaseGrant({ ID: 5n, TTL: 60n }, SAMPLED);
  await kv.put({ key, value: bytes("secret") }, SAMPLED);
  await kv.put({ key: bytes("not sampled") });
  await kv.range({ key, rangeEnd, limit: 3n, keysOnly: true }, SAMPLED);
  await expect(kv.range({ key, revision: 99n }, SAMPLED)).rejects.toThrow("future revision");
  const put = { request: { case: "requestPut", value: { key: bytes("b"), lease: 5n } } } as const;
  const range = { request: { case: "requestRange", value: { key: bytes("c") } } } as const;
  await kv.txn({ compare: [{ key }], success: [range, put], failure: [range] }, SAMPLED);
  await kv.txn({ failure: [range] }, SAMPLED);
  await kv.deleteRange({ key, rangeEnd }, SAMPLED);
  await kv.compact({ revision: 2n, physical: true }, SAMPLED);
  await cluster.memberList({}, SAMPLED);
  if (hasRangeStream) for await (const _ of kv.rangeStream({ key, rangeEnd }, SAMPLED));
  const renewals = lease.leaseKeepAlive(SAMPLED);
  await renewals.send({ ID: 5n });
  renewals.end();
  for await (const _ of renewals);
  const events = watch.watch(SAMPLED);
  await events.send({ requestUnion: { case: "createRequest", value: { key, rangeEnd, prevKv: true } } });
  await events[Symbol.asyncIterator]().next();
  events.cancel();
  await lease.leaseRevoke({ ID: 5n }, SAMPLED);
}

/** Describes each span in one line, without the values that differ between runs. */
function describeSpans(spans: readonly CollectedSpan[]): readonly string[] {
  const names = new Map(spans.map(({ id, name }) => [id, name]));
  return spans
    .map(({ name, traceId, parentId, kind, hasFailed, attributes }) => {
      const comparedAttributes = Object.entries(attributes).filter(([key]) => !CONNECTION_ATTRIBUTES.test(key));
      const texts = comparedAttributes.map(([key, value]) => `${key}=${typeof value} ${String(value)}`).toSorted();
      return [name, traceId, names.get(parentId) ?? parentId, kind, hasFailed, ...texts].join(", ");
    })
    .toSorted();
}

test.each([
  ["etcd", "source", 12],
  ["etcd-3.7", "kvorum", 25],
])("calls within a client's trace produce the same spans as in %s", async (etcdServer, kvorumServer, count) => {
  const work = (client: Client): Promise<void> => runAllOperations(client, etcdServer === "etcd-3.7");
  const [expected, actual] = await Promise.all([
    collectSpans(etcdServer, 0, work),
    collectSpans(kvorumServer, 0, work),
  ]);
  expect(describeSpans(actual)).toEqual(describeSpans(expected));
  expect(actual).toHaveLength(count);
});

test("samples calls outside a trace at the configured rate, truncates long keys and keeps large IDs exact", async () => {
  const spans = await collectSpans("kvorum", 1_000_000, async ({ kv, lease }) => {
    await kv.put({ key: bytes("k".repeat(100_000)) });
    await kv.put({ key: bytes("refused") }, { metadata: { traceparent: `00-${TRACE_ID}-${PARENT_SPAN_ID}-00` } });
    await lease.leaseGrant({ ID: 2n ** 62n + 1n, TTL: 60n });
  });
  expect(spans.filter(({ kind }) => kind === 1).map(({ attributes }) => attributes["key"] ?? attributes["id"])).toEqual(
    ["k".repeat(1024), "4611686018427387905"],
  );
});

test("propagates the trace state to spans unless it is too long", async () => {
  const spans = await collectSpans("kvorum", 0, async ({ cluster }) => {
    for (const tracestate of ["a=1", `a=1${",b=2".repeat(200)}`])
      await cluster.memberList({}, { metadata: { ...SAMPLED.metadata, tracestate } });
  });
  expect(spans.map(({ traceState }) => traceState)).toEqual(["a=1", ""]);
});

test("a member serves requests and shuts down while its collector is unreachable, and logs that it failed to send spans", async () => {
  const [port] = await freePorts(1);
  const flags = [`--distributed-tracing-address=127.0.0.1:${String(port)}`];
  const log = await runWithTracing("kvorum", flags, ({ kv }) => kv.put({ key: bytes("a") }, SAMPLED));
  expect(log).toMatch(/ECONNREFUSED.*failed to send spans/);
});
