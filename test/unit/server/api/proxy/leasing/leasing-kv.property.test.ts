import { create } from "@bufbuild/protobuf";
import { assert, integer, property } from "fast-check";
import { expect, test } from "vitest";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import type { KeyValue } from "#/server/lib/proto/gen/kv_pb.js";
import {
  CompareSchema,
  DeleteRangeRequestSchema,
  PutRequestSchema,
  RangeRequestSchema,
  TxnRequestSchema,
} from "#/server/lib/proto/gen/rpc_pb.js";
import { NO_ORIGIN } from "#/server/api/proxy/upstream/upstream.ts";
import type { UpstreamKv } from "#/server/api/proxy/upstream/upstream-kv.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";
import { bytes, text } from "#/test/support/storage/test-machine.ts";
import { LeasedCluster } from "../leased-cluster.ts";
import { putOp, readOp } from "../leasing-fixtures.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const KEYS = ["a", "b", "c"] as const;
const OPERATIONS = 120;
const MAX_IN_FLIGHT = 6;
/** A step limit far above what any run needs. A call that is still pending at this limit is stuck. */
const MAX_STEPS = 200_000;

/** Resumes paused tasks one at a time, in random order. */
class RandomScheduler {
  readonly #random: Random;
  readonly #waiting: (() => void)[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  readonly pause = (): Promise<void> => new Promise((resolve) => this.#waiting.push(resolve));

  /** Resumes one task. Returns false if no task is waiting. */
  async next(): Promise<boolean> {
    const [resume] = this.#waiting.splice(this.#random.below(this.#waiting.length), 1);
    resume?.();
    await new Promise((resolve) => setImmediate(resolve));
    return resume !== undefined;
  }
}

/**
 * Runs one simulation of two proxies and their clients. The proxies' messages are randomly delayed, lost and blocked by
 * partitions.
 */
async function run(seed: number): Promise<{ readonly calls: number; readonly reads: number }> {
  const random = seededRandom(seed);
  const scheduler = new RandomScheduler(random);
  const cluster = new LeasedCluster();
  const partitioned = new Set<number>();
  let isLosingMessages = true;
  const proxies = [0, 1].map((index) =>
    cluster.proxy({
      pause: scheduler.pause,
      isCut: () => partitioned.has(index),
      breaks: () => isLosingMessages && random.below(25) === 0,
      fails: () =>
        isLosingMessages && random.below(25) === 0 ? (random.below(2) === 0 ? "there" : "back") : undefined,
    }),
  );
  const inFlight = new Set<Promise<void>>();
  let reads = 0;
  const start = (): void => {
    const { kv } = proxies[random.below(2)]!;
    const isRead = random.below(2) === 0;
    if (isRead) reads++;
    const read = random.below(2) === 0 ? readOne : readInTxn;
    const done = (isRead ? read(cluster, kv, random) : writeOne(cluster, kv, random))
      .catch((error: unknown) => {
        // Only lost messages and expired leases may cause errors.
        if (!(error instanceof RpcError) || !/away|lease-not-found/.test(error.message)) throw error;
      })
      .finally(() => inFlight.delete(done));
    done.catch(() => undefined);
    inFlight.add(done);
    operations.push(done);
  };
  const operations: Promise<void>[] = [];
  let started = 0;
  for (let step = 0; started < OPERATIONS || inFlight.size > 0; step++) {
    if (step > MAX_STEPS) throw new Error(`${String(inFlight.size)} calls never completed`);
    if (started === OPERATIONS) {
      isLosingMessages = false;
      partitioned.clear();
    }
    const roll = random.below(100);
    if (started < OPERATIONS && roll < 30 && inFlight.size < MAX_IN_FLIGHT) {
      started++;
      start();
    }
    if (started < OPERATIONS && roll === 30) {
      const index = random.below(2);
      if (!partitioned.delete(index)) partitioned.add(index);
    }
    if (roll === 34) cluster.compact();
    if (roll === 31) await cluster.advance(random.below(30_000));
    if (roll < 34 && roll > 31) await cluster.advance(random.below(1500));
    if (!(await scheduler.next())) await cluster.advance(500);
  }
  await Promise.all(operations);
  const closed = Promise.all(proxies.map((proxy) => proxy.close()));
  await cluster.advance(5000);
  await closed;
  return { calls: proxies.reduce((sum, { calls }) => sum + calls.length, 0), reads };
}

const describeState = (kv: KeyValue | undefined): string =>
  kv
    ? `${text(kv.value)} created ${String(kv.createRevision)} changed ${String(kv.modRevision)} version ${String(kv.version)}`
    : "none";

/**
 * Reads a key. Checks that the result matches the key's state at some point during the read, and at the revision in the
 * response header.
 */
async function readOne(cluster: LeasedCluster, kv: UpstreamKv, random: Random): Promise<void> {
  const key = KEYS[random.below(KEYS.length)]!;
  const startRevision = cluster.revision;
  const { kvs, header } = await kv.range(create(RangeRequestSchema, { key: bytes(key) }), NO_ORIGIN);
  const states = new Set<string>();
  for (let revision = startRevision; revision <= cluster.revision; revision++)
    states.add(describeState(cluster.keyAt(key, revision)));
  const observed = describeState(kvs[0]);
  if (!states.has(observed)) throw new Error(`${key} was read as ${observed}, and was ${[...states].join(" or ")}`);
  const stateAtHeader = describeState(cluster.keyAt(key, header!.revision));
  if (stateAtHeader !== observed)
    throw new Error(`at ${String(header!.revision)} ${key} was ${stateAtHeader} and not ${observed}`);
}

/**
 * Reads two keys in a transaction whose untaken branch may contain a write. Checks that both results and the chosen
 * branch match a single revision during the call, and also the revision in the response header.
 */
async function readInTxn(cluster: LeasedCluster, kv: UpstreamKv, random: Random): Promise<void> {
  const keys = [KEYS[random.below(KEYS.length)]!, KEYS[random.below(KEYS.length)]!] as const;
  const startRevision = cluster.revision;
  const targetUnion = { case: "version" as const, value: random.below(2) === 0 ? 0n : 1_000_000n };
  const compare = [create(CompareSchema, { key: bytes(keys[0]), result: 1, target: 0, targetUnion })];
  const reads = keys.map((key) => readOp(key));
  const success = targetUnion.value === 0n ? reads : [putOp(keys[1], "never")];
  const { header, succeeded, responses } = await kv.txn(
    create(TxnRequestSchema, { compare, success, failure: reads }),
    NO_ORIGIN,
  );
  const observed = responses.map(({ response }) =>
    describeState(response.case === "responseRange" ? response.value.kvs[0] : undefined),
  );
  const matchesRevision = (revision: bigint): boolean => {
    const records = keys.map((key) => cluster.keyAt(key, revision));
    const shouldSucceed = (records[0]?.version ?? 0n) > targetUnion.value;
    return shouldSucceed === succeeded && records.every((record, index) => describeState(record) === observed[index]);
  };
  const candidateRevisions: bigint[] = [];
  for (let revision = startRevision; revision <= cluster.revision; revision++) candidateRevisions.push(revision);
  const description = `${keys.join(" and ")} read together as ${observed.join(" and ")}, ${String(succeeded)}`;
  if (!candidateRevisions.some(matchesRevision))
    throw new Error(`${description}: this matches no revision from ${String(startRevision)} on`);
  if (!matchesRevision(header!.revision))
    throw new Error(`${description}: this does not match revision ${String(header!.revision)}`);
}

let writeCount = 0;

/** Performs a random write. Checks that its effect is visible at the revision in the response header. */
async function writeOne(cluster: LeasedCluster, kv: UpstreamKv, random: Random): Promise<void> {
  const key = KEYS[random.below(KEYS.length)]!;
  const value = `v${String(++writeCount)}`;
  const roll = random.below(12);
  const valueAt = (revision: bigint): string => text(cluster.keyAt(key, revision)?.value);
  if (roll < 5) {
    const { header } = await kv.put(create(PutRequestSchema, { key: bytes(key), value: bytes(value) }), NO_ORIGIN);
    expect(valueAt(header!.revision)).toBe(value);
  } else if (roll < 7) {
    const { header } = await kv.deleteRange(create(DeleteRangeRequestSchema, { key: bytes(key) }), NO_ORIGIN);
    expect(valueAt(header!.revision)).toBe("");
  } else if (roll < 8) {
    // Put the key with a lease that expires soon.
    const lease = cluster.grant(1 + random.below(20));
    const { header } = await kv.put(
      create(PutRequestSchema, { key: bytes(key), value: bytes(value), lease }),
      NO_ORIGIN,
    );
    expect(valueAt(header!.revision)).toBe(value);
  } else if (roll < 9) {
    const range = { key: bytes("a"), rangeEnd: bytes(random.below(2) === 0 ? "\0" : "c") };
    const { header } = await kv.deleteRange(create(DeleteRangeRequestSchema, range), NO_ORIGIN);
    expect(describeState(cluster.keyAt("b", header!.revision))).toBe("none");
  } else {
    const version = BigInt(random.below(2));
    const targetUnion = { case: "version" as const, value: version };
    const compare = create(CompareSchema, { key: bytes(key), target: 0, targetUnion });
    const other = KEYS[random.below(KEYS.length)]!;
    const everything = { case: "requestDeleteRange" as const, value: { key: bytes("a"), rangeEnd: bytes("z") } };
    const isDeleting = random.below(3) === 0;
    const failure = [isDeleting ? { request: everything } : putOp(other, value)];
    const txn = create(TxnRequestSchema, { compare: [compare], success: [putOp(key, value)], failure });
    const { header, succeeded, responses } = await kv.txn(txn, NO_ORIGIN);
    const [firstResponse] = responses.map(({ response }) => response);
    // A delete that removes no keys does not create a revision.
    const changes = firstResponse?.case === "responseDeleteRange" && firstResponse.value.deleted === 0n ? 0n : 1n;
    const versionBefore = cluster.keyAt(key, header!.revision - changes)?.version ?? 0n;
    expect(succeeded).toBe(versionBefore === version);
    const isDeleted = !succeeded && isDeleting;
    expect(text(cluster.keyAt(succeeded ? key : other, header!.revision)?.value)).toBe(isDeleted ? "" : value);
  }
}

test("reads through two concurrent proxies are linearizable despite lost messages and partitions", async () => {
  await assert(
    property(integer(), async (seed) => {
      await run(seed);
    }),
    { numRuns: searchSize(60) },
  );
}, 120_000);
