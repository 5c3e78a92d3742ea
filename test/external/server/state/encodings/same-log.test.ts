import { createHash } from "node:crypto";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { expect, test } from "vitest";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { LARGE_MESSAGE_BYTES } from "#/server/api/grpc/request-messages.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { hasRequest } from "#/server/lib/proto/entry-request.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { RangeRequest_SortOrder as SortOrder } from "#/server/lib/proto/gen/rpc_pb.js";
import { readWal } from "#/server/storage/wal/wal-contents.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { encodeFreely, LIBERTIES, type Liberty } from "#/test/support/clients/free-encoding.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { PUT_KEYS, sampleTxn, writesOfEachType, type TxnShape, type Write } from "./sample-writes.ts";

const STYLES: readonly (readonly Liberty[])[] = [[], ...LIBERTIES.map((liberty) => [liberty]), LIBERTIES];
/** The sizes from which a member caches a transaction's forms, decodes it in time slices, and counts its objects. */
const THRESHOLDS = [16 * 1024, LARGE_MESSAGE_BYTES, 200_000];
const SIZES = [0, ...THRESHOLDS.flatMap((size) => [size - 1, size, size + 1])];
/** The hand-written codec takes 1,000 items in a time slice, and 8 levels. */
const SHAPES: readonly TxnShape[] = [
  { puts: 1, levels: 1 },
  { puts: 1, levels: 1, rangeOrder: SortOrder.NONE },
  { puts: 1, levels: 1, rangeOrder: SortOrder.DESCEND },
  { puts: 1, levels: 9 },
  { puts: 1100, levels: 1 },
  { puts: 1100, levels: 8 },
];
/** Padded varints change with the lengths that they hold, so a size may take several attempts. */
const MAX_PADDING_ATTEMPTS = 6;
const { header, clusterVersionSet, clusterMemberAttrSet } = InternalRaftRequestSchema.field;
const SKIPPED_FIELDS = new Set([header, clusterVersionSet, clusterMemberAttrSet].map(({ number }) => number));

type EncodedWrite = Write & { readonly wire: Buffer };

test(`Kvorum logs the same bytes as etcd 3.6 and 3.7 for every encoding of a write (seed ${String(TEST_SEED)})`, async () => {
  const cluster = await startCluster({
    binary: serverBinary("etcd-3.7"),
    firstBinaries: [serverBinary("source"), serverBinary("etcd")],
    size: 3,
    flags: ["--max-txn-ops=2000", "--election-timeout=5000"],
  });
  const random = seededRandom(TEST_SEED);
  const labels: string[] = [];
  for (const [round, style] of STYLES.entries()) {
    const { revision } = await hashAgreement(cluster.members);
    const small = [PUT_KEYS, ...writesOfEachType(round, revision)].map((write) => encode(write, style, random));
    const txns = SHAPES.flatMap((shape) => SIZES.map((size) => txnOfSize(shape, size, style, random)));
    for (const write of [...small, ...txns.flatMap((txn) => [encode(PUT_KEYS, style, random), txn])]) {
      labels.push(`${write.method.name} of ${String(write.wire.length)} bytes with [${style.join()}]`);
      await sendToEach(cluster.members, write, style);
    }
    const agreement = await hashAgreement(cluster.members);
    expect(agreement.isEqual, `with [${style.join()}] ${hashText(agreement)}`).toBe(true);
  }
  // etcd still has the start of the log, because it counts only entries for its snapshots.
  await cluster.member(1).stop();
  const logged = await loggedRequests(cluster.member(1));
  expect(logged).toHaveLength(3 * labels.length);
  expect(labels.filter((_, index) => new Set(logged.slice(3 * index, 3 * index + 3)).size > 1)).toEqual([]);
}, 900_000);

function encode(write: Write, style: readonly Liberty[], random: Random): EncodedWrite {
  return { ...write, wire: encodeFreely(write.method.input, write.request, style, random) };
}

/** Pads a transaction until its encoding has the size. One that is larger without any padding stays as it is. */
function txnOfSize(shape: TxnShape, size: number, style: readonly Liberty[], seeds: Random): EncodedWrite {
  const seed = seeds.below(2 ** 30);
  for (let attempt = 1, padding = 0; ; attempt++) {
    const random = seededRandom(seed);
    const txn = encode(sampleTxn(shape, padding, random), style, random);
    padding += size - txn.wire.length;
    if (txn.wire.length === size || padding < 0 || attempt === MAX_PADDING_ATTEMPTS) return txn;
  }
}

/**
 * Sends a write to Kvorum, and then to each etcd. Only the first must succeed, because a repeated one may find its work
 * done. etcd keeps unknown fields where Kvorum drops them, so it gets the request without any.
 */
async function sendToEach(members: readonly ClusterMember[], write: EncodedWrite, style: readonly Liberty[]) {
  const { method, request, wire } = write;
  for (const [index, { client }] of members.entries()) {
    const sent = index > 0 && style.includes("unknown") ? toBinary(method.input, request) : wire;
    const outcome = await client.call(method, sent, 60_000).then(() => "OK", details);
    if (index === 0) expect(outcome).toBe(method.name === "AuthEnable" ? "etcdserver: root user does not exist" : "OK");
  }
}

/** Returns a digest of each client request in a member's WAL, without the header that names its proposer. */
async function loggedRequests({ dataDir }: ClusterMember): Promise<readonly string[]> {
  const digests = new Map<number, string>();
  await readWal(nodeDisk, join(dataDir, "member/wal"), (item) => {
    if (item.kind !== "entry" || !hasRequest(item.entry)) return;
    for (const reader = new BinaryReader(item.entry.data); reader.pos < reader.len;) {
      const [number, wireType] = reader.tag();
      const content = reader.skip(wireType);
      if (!SKIPPED_FIELDS.has(number))
        digests.set(item.entry.index, `${String(number)}:${createHash("sha256").update(content).digest("hex")}`);
    }
  });
  return [...digests.values()];
}
