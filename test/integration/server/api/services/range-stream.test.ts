import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  KV,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type RangeResponse,
  type RangeStreamResponse,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { Code } from "#/server/lib/rpc/status.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { bytes, type EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";

type Request = MessageInitShape<typeof KV.method.rangeStream.input>;

const ALL: Request = { key: bytes("s/"), rangeEnd: bytes("s0") };
const KEYS = 200;
const VALUE = "x".repeat(500_000);

let cluster: Cluster;
let client: EtcdClient;

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("source"), size: 1 });
  await cluster.start();
  ({ client } = cluster.members[0]!);
  for (let index = 0; index < KEYS; index++) await client.put(`s/${String(index).padStart(3, "0")}`, VALUE);
});

afterAll(() => cluster.destroy());

async function collectStream(request: Request): Promise<readonly RangeResponse[] | string> {
  const chunks: RangeResponse[] = [];
  try {
    for await (const { rangeResponse } of client.stream(KV.method.rangeStream, request)) chunks.push(rangeResponse!);
    return chunks;
  } catch (error) {
    const { code, details } = error as ServiceError;
    return `${String(chunks.length)} messages, ${String(code)} ${details}`;
  }
}

const UNSUPPORTED = "RangeStream does not support";

// The errors that etcd 3.7.4 returns.
const REFUSED: readonly (readonly [words: string, request: Request, refusal: string])[] = [
  [
    "a request without a key",
    { sortOrder: SortOrder.DESCEND },
    `${Code.INVALID_ARGUMENT} etcdserver: key is not provided`,
  ],
  [
    "an unknown sort order",
    { ...ALL, sortOrder: 9 as SortOrder },
    `${Code.INVALID_ARGUMENT} etcdserver: invalid sort option`,
  ],
  ["descending", { ...ALL, sortOrder: SortOrder.DESCEND }, `${Code.UNIMPLEMENTED} ${UNSUPPORTED} custom sort orders`],
  [
    "an ascending sort by value",
    { ...ALL, sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.VALUE },
    `${Code.UNIMPLEMENTED} ${UNSUPPORTED} custom sort orders`,
  ],
  ["a revision filter", { ...ALL, minModRevision: 5n }, `${Code.UNIMPLEMENTED} ${UNSUPPORTED} revision filters`],
  [
    "a future revision",
    { ...ALL, revision: 9999n },
    `${Code.OUT_OF_RANGE} etcdserver: mvcc: required revision is a future revision`,
  ],
];

test.each(REFUSED)("rejects %s with etcd's error", async (_, request, refusal) => {
  expect(await collectStream(request)).toBe(`0 messages, ${refusal}`);
});

test("streams 100 MB in small chunks, and only the last chunk has the header, more and count fields, which match those of Range", async () => {
  const chunks = await collectStream({ ...ALL, limit: BigInt(KEYS - 1) });
  if (typeof chunks === "string") throw new Error(chunks);
  expect(chunks.flatMap(({ kvs }) => kvs.map(({ modRevision }) => modRevision))).toEqual(
    Array.from({ length: KEYS - 1 }, (_, index) => BigInt(index + 2)),
  );
  const { header, more, count } = await client.range({ ...ALL, limit: 1n });
  expect(chunks.at(-1)).toMatchObject({ header, more, count });
  expect(chunks.slice(0, -1).filter((chunk) => chunk.header || chunk.more || chunk.count > 0n)).toEqual([]);
  expect(Math.max(...chunks.map(({ kvs }) => kvs.length))).toBe(2);
});

test("unread streams use little memory and keep their revision through a compaction, without blocking writes", async () => {
  const { pid } = cluster.members[0]!;
  const before = processMemory(pid).anonymous;
  const streams = Array.from({ length: 20 }, () => client.stream(KV.method.rangeStream, ALL));
  await Promise.all(streams.map((stream) => stream.next()));
  const { header } = await client.put("s/150", "new");
  await client.call(KV.method.compact, { revision: header!.revision });
  await client.put("s/150", "newer");
  const growthBytes = processMemory(pid).anonymous - before;
  expect(growthBytes, mebibytes(growthBytes)).toBeLessThan(200 * 1024 * 1024);
  const [first, ...others] = streams as [AsyncGenerator<RangeStreamResponse>, ...AsyncGenerator<RangeStreamResponse>[]];
  for (const other of others) await other.return(undefined);
  const rest: RangeStreamResponse[] = [];
  for await (const message of first) rest.push(message);
  const values = rest.flatMap(({ rangeResponse }) => rangeResponse!.kvs.map(({ value }) => value.length));
  expect(new Set(values)).toEqual(new Set([VALUE.length]));
  expect(await collectStream({ ...ALL, revision: 5n })).toContain("required revision has been compacted");
});
